ostraka_module(
  NAME routing/changes
  LAYER 4a
  SOURCES
    internal/requests.cc
    internal/row_merge.cc
    internal/tracker.cc
    earlier_logs.cc
    lineage_check.cc
    merged_reader.cc
    reader.cc
    routed_shards.cc
    streams.cc
  HEADERS
    change_id.h
    id_tag.h
    earlier_logs.h
    lineage_check.h
    merged_reader.h
    merged_row.h
    reader.h
    routed_shards.h
    shards.h
    stream_status.h
    streams.h
  INTERNAL_HEADERS
    internal/requests.h
    internal/row_merge.h
    internal/tracker.h
  DEPS base model port codec routing/router
  TESTS change_id_test.cc merged_reader_test.cc reader_test.cc testing/fake_shards_test.h
  TEST_DEPS platform/sim_ports)
