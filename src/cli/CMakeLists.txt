ostraka_module(
  NAME cli
  LAYER 5c
  SOURCES
    backup_command.cc
    bench_command.cc
    cluster_commands.cc
    commands.cc
    completion_command.cc
    data_commands.cc
    demo_command.cc
    export_command.cc
    import_command.cc
    internal/admin_client.cc
    internal/backup_client.cc
    internal/backup_report.cc
    internal/database_move.cc
    internal/demo_cluster.cc
    internal/demo_data.cc
    internal/demo_load.cc
    internal/demo_shards.cc
    internal/keyspace_changes.cc
    internal/keyspace_history.cc
    internal/password_flags.cc
    internal/placement_summary.cc
    internal/redis_flags.cc
    internal/replication_flags.cc
    internal/restore.cc
    internal/restore_keyspaces.cc
    internal/shard_moves.cc
    internal/shard_recover.cc
    internal/shard_verify.cc
    internal/tls_flags.cc
    keyspace_commands.cc
    laboratory.cc
    manual_command.cc
    node_command.cc
    numbers.cc
    program.cc
    recover_command.cc
    server_command.cc
    txn_command.cc
    version_command.cc
  HEADERS
    bench_command.h
    commands.h
    laboratory.h
    numbers.h
    program.h
  INTERNAL_HEADERS
    internal/admin_client.h
    internal/backup_client.h
    internal/backup_report.h
    internal/database_move.h
    internal/demo_cluster.h
    internal/demo_data.h
    internal/demo_load.h
    internal/demo_shards.h
    internal/keyspace_changes.h
    internal/keyspace_history.h
    internal/password_flags.h
    internal/placement_summary.h
    internal/redis_flags.h
    internal/replication_flags.h
    internal/restore.h
    internal/restore_keyspaces.h
    internal/shard_moves.h
    internal/shard_recover.h
    internal/shard_verify.h
    internal/tls_flags.h
  DEPS backup base bench client codec console file gateway/resp kv migrate model port protocol/engines rdb server tls
  TESTS
    aliases_test.cc
    bench_command_test.cc
    placement_summary_test.cc
  EXTERNAL fmt::fmt nlohmann_json::nlohmann_json
  PUBLIC_EXTERNAL CLI11::CLI11)

set(version_source ${CMAKE_CURRENT_BINARY_DIR}/version.cc)
add_custom_target(
  ostraka_version_source
  COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -DVERSION=${PROJECT_VERSION}
          -DCOMMIT=${OSTRAKA_COMMIT} -DOUTPUT=${version_source} -P
          ${PROJECT_SOURCE_DIR}/cmake/version_source.cmake
  BYPRODUCTS ${version_source}
  VERBATIM)
target_sources(ostraka_cli PRIVATE ${version_source})

# Less memory and less time than the allocator of the C library; a sanitizer brings its own.
add_library(ostraka_allocator INTERFACE)
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND AND NOT OSTRAKA_SANITIZE)
  pkg_check_modules(OSTRAKA_JEMALLOC QUIET jemalloc)
endif()
if(OSTRAKA_JEMALLOC_FOUND)
  ostraka_require_external(jemalloc::jemalloc)
  target_link_libraries(ostraka_allocator INTERFACE jemalloc::jemalloc)
endif()
ostraka_binary(NAME ostraka MODULE cli SOURCES main.cc EXTERNAL ostraka_allocator)
