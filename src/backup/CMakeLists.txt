ostraka_module(
  NAME backup
  LAYER 3b
  SOURCES
    create.cc
    folder.cc
    internal/block.cc
    internal/kind_writer.cc
    internal/merged_rows.cc
    internal/rows_writer.cc
    internal/run.cc
    manifest.cc
    part_engine.cc
    plan.cc
  HEADERS create.h folder.h manifest.h part_engine.h plan.h
  INTERNAL_HEADERS
    internal/block.h
    internal/kind_writer.h
    internal/merged_rows.h
    internal/names.h
    internal/rows_writer.h
    internal/run.h
  DEPS base model port codec
  EXTERNAL fmt::fmt lz4::lz4
  TESTS create_test.cc plan_test.cc
  TEST_DEPS sim_ports
  FUZZ files_fuzz.cc
  TEST_DATA testdata)
