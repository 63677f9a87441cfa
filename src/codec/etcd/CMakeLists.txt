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
    snapshot/bolt_reader.cc
    snapshot/bolt_writer.cc
    snapshot/snapshot_reader.cc
    snapshot/snapshot_writer.cc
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
    snapshot/bolt_reader.h
    snapshot/bolt_writer.h
    snapshot/snapshot_catalog.h
    snapshot/snapshot_reader.h
    snapshot/snapshot_writer.h
  INTERNAL_HEADERS field_access.h snapshot/bolt_layout.h snapshot/snapshot_layout.h
  DEPS base model codec
  EXTERNAL nlohmann_json::nlohmann_json protozero::protozero
  TESTS api_test.cc snapshot/snapshot_test.cc
  FUZZ codec_fuzz.cc snapshot/snapshot_fuzz.cc
  TEST_DATA testdata)
