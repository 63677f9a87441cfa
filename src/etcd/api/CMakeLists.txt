ostraka_module(
  NAME etcd/api
  LAYER 1b
  SOURCES
    auth_messages.cc
    cluster_messages.cc
    command.cc
    error.cc
    internal_messages.cc
    lock_messages.cc
    messages.cc
    protobuf.cc
  HEADERS
    auth_messages.h
    cluster_messages.h
    command.h
    error.h
    internal_messages.h
    json.h
    lock_messages.h
    messages.h
    protobuf.h
    schema.h
  INTERNAL_HEADERS field_access.h
  DEPS base model codec
  EXTERNAL protozero::protozero)
