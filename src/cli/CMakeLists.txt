ostraka_module(
  NAME cli
  LAYER 5c
  SOURCES
    backup_command.cc
    bench_command.cc
    commands.cc
    cluster_commands.cc
    completion_command.cc
    data_commands.cc
    demo_command.cc
    export_command.cc
    import_command.cc
    internal/admin_client.cc
    internal/backup_client.cc
    internal/backup_report.cc
    internal/command_spool.cc
    internal/command_translation.cc
    internal/connection/endpoint_list.cc
    internal/connection/port_probe.cc
    internal/database_move.cc
    internal/deadline_release.cc
    internal/demo_cluster.cc
    internal/demo_data.cc
    internal/demo_load.cc
    internal/demo_shards.cc
    internal/dump_file.cc
    internal/dump_keys.cc
    internal/endpoint.cc
    internal/following.cc
    internal/http_client.cc
    internal/import/aof_replay.cc
    internal/import/file_source.cc
    internal/import/final_offset.cc
    internal/import/redis_cluster.cc
    internal/import/server_source.cc
    internal/import/survey.cc
    internal/key_loader.cc
    internal/keyspace_changes.cc
    internal/keyspace_history.cc
    internal/large_stream.cc
    internal/large_value.cc
    internal/nameless_file.cc
    internal/password_flags.cc
    internal/placement_summary.cc
    internal/printable.cc
    internal/progress.cc
    internal/redis_client.cc
    internal/redis_flags.cc
    internal/redis_server.cc
    internal/refusals.cc
    internal/replication_flags.cc
    internal/replication_source.cc
    internal/restore.cc
    internal/restore_keyspaces.cc
    internal/shard_moves.cc
    internal/shard_recover.cc
    internal/shard_verify.cc
    internal/socket.cc
    internal/stream_follower.cc
    internal/tls_flags.cc
    internal/whole_keys.cc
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
  HEADERS bench_command.h commands.h laboratory.h numbers.h program.h
  INTERNAL_HEADERS
    internal/admin_client.h
    internal/backup_client.h
    internal/backup_report.h
    internal/command_spool.h
    internal/command_translation.h
    internal/connection/endpoint_list.h
    internal/connection/port_probe.h
    internal/database_move.h
    internal/deadline_release.h
    internal/demo_cluster.h
    internal/demo_data.h
    internal/demo_load.h
    internal/demo_shards.h
    internal/dump_file.h
    internal/dump_keys.h
    internal/endpoint.h
    internal/following.h
    internal/held_deadlines.h
    internal/http_client.h
    internal/import/aof_replay.h
    internal/import/command_source.h
    internal/import/file_source.h
    internal/import/final_offset.h
    internal/import/redis_cluster.h
    internal/import/server_source.h
    internal/import/source.h
    internal/import/survey.h
    internal/import/target_databases.h
    internal/key_loader.h
    internal/keyspace_changes.h
    internal/keyspace_history.h
    internal/large_stream.h
    internal/large_value.h
    internal/nameless_file.h
    internal/password_flags.h
    internal/placement_summary.h
    internal/printable.h
    internal/progress.h
    internal/redis_client.h
    internal/redis_flags.h
    internal/redis_server.h
    internal/refusals.h
    internal/replication_flags.h
    internal/replication_source.h
    internal/restore.h
    internal/restore_keyspaces.h
    internal/shard_moves.h
    internal/shard_recover.h
    internal/shard_verify.h
    internal/socket.h
    internal/stream_follower.h
    internal/tls_flags.h
    internal/whole_keys.h
  DEPS backup base bench codec file gateway/resp kv model net node port protocol/engines rdb server tls
  TESTS bench_command_test.cc command_translation_test.cc parsers_test.cc placement_summary_test.cc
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
