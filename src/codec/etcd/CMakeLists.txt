ostraka_module(
  NAME codec/etcd
  LAYER 1b
  SOURCES
    auth_messages.cc
    cluster_messages.cc
    command.cc
    credentials.cc
    error.cc
    internal_messages.cc
    json.cc
    lock_messages.cc
    messages.cc
    protobuf.cc
    reply_head.cc
  HEADERS
    auth_messages.h
    cluster_messages.h
    command.h
    credentials.h
    error.h
    header_row.h
    internal_messages.h
    json.h
    lock_messages.h
    messages.h
    protobuf.h
    reply_head.h
    schema.h
  INTERNAL_HEADERS field_access.h
  DEPS base model codec
  EXTERNAL nlohmann_json::nlohmann_json protozero::protozero
  TESTS api_test.cc
  FUZZ codec_fuzz.cc
  TEST_DATA testdata)
