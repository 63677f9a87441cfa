ostraka_module(
  NAME storage/backup
  LAYER 3b
  SOURCES
    create.cc
    directory.cc
    format/block.cc
    format/delta_writer.cc
    format/merging_iterator.cc
    format/rows_writer.cc
    format/sorted_run.cc
    manifest.cc
    part_engine.cc
    pins.cc
    prune.cc
    read_plan.cc
    restore_plan.cc
    settings.cc
    timeline.cc
  HEADERS create.h directory.h manifest.h part_engine.h pins.h prune.h restore_plan.h settings.h
  INTERNAL_HEADERS
    format/block.h
    format/delta_writer.h
    format/merging_iterator.h
    format/file_names.h
    format/rows_writer.h
    format/second_read.h
    format/sorted_run.h
    read_plan.h
    timeline.h
  DEPS base model port codec
  EXTERNAL fmt::fmt lz4::lz4
  TESTS create_test.cc object_store_test.cc points_test.h prune_test.cc
        read_plan_test.cc restore_plan_test.cc restored_keys_test.h
        ../kv/world_test.cc
  TEST_DEPS platform/sim_ports platform/object_store platform/engine_memory storage/kv codec/rdb
  FUZZ files_fuzz.cc
  TEST_DATA testdata)
