ostraka_module(
  NAME storage/etcd
  LAYER 1b
  SOURCES
    auth/authorize.cc
    auth/commands.cc
    auth/import_rows.cc
    auth/key_set.cc
    auth/records.cc
    backup_rows.cc
    internal/change_log.cc
    internal/compaction.cc
    internal/extension.cc
    internal/key_writer.cc
    internal/layout.cc
    internal/lease_commands.cc
    internal/leases.cc
    internal/load.cc
    internal/range_reader.cc
    internal/read_steps.cc
    internal/staged_rows.cc
    internal/transaction.cc
    internal/validation.cc
    revision_clock.cc
    store.cc
  HEADERS
    auth/auth.h
    auth/import_rows.h
    backup_rows.h
    limits.h
    memory_rows.h
    revision_clock.h
    rows.h
    store.h
  INTERNAL_HEADERS
    auth/key_set.h
    auth/records.h
    internal/change_log.h
    internal/compaction.h
    internal/context.h
    internal/extension.h
    internal/key_writer.h
    internal/layout.h
    internal/lease_commands.h
    internal/leases.h
    internal/load.h
    internal/range_reader.h
    internal/read_steps.h
    internal/staged_rows.h
    internal/transaction.h
    internal/validation.h
  DEPS base codec/etcd
  TESTS
    auth/auth_test.cc
    extension_test.cc
    lease_load_test.cc
    store_model_test.cc
    store_test.cc
    store_world_test.h
  TEST_DEPS codec
  FUZZ auth/auth_fuzz.cc store_fuzz.cc
  TEST_DATA testdata)
