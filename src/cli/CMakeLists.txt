ostraka_module(
  NAME cli
  LAYER 5c
  SOURCES
    backup/backup_command.cc
    changes/change_lines.cc
    changes/changes_command.cc
    changes/initial_keys.cc
    changes/upserts.cc
    data/bench_command.cc
    admin/change_preview.cc
    admin/cluster_commands.cc
    admin/cluster_reports.cc
    commands.cc
    help/completion_command.cc
    data/key_commands.cc
    demo/demo_command.cc
    data/export_command.cc
    data/import_command.cc
    etcd_import/import_etcd.cc
    etcd_import/import_target.cc
    etcd_import/running_source.cc
    data/load_endpoints.cc
    data/omitted_keyspaces.cc
    data/rdb_export.cc
    admin/admin_client.cc
    backup/backup_client.cc
    backup/backup_location.cc
    backup/backup_report.cc
    backup/backup_retention.cc
    backup/create_command.cc
    store/store_command.cc
    store/store_attach.cc
    store/store_url.cc
    backup/etcd_loader.cc
    backup/etcd_revisions.cc
    admin/replication_change.cc
    admin/resharding.cc
    demo/demo_cluster.cc
    demo/demo_data.cc
    demo/demo_etcd.cc
    demo/demo_load.cc
    demo/demo_shards.cc
    admin/keyspace_alter.cc
    admin/keyspace_flags.cc
    admin/keyspace_report.cc
    flags/password_flags.cc
    admin/placement_summary.cc
    flags/redis_flags.cc
    backup/restore.cc
    backup/restore_etcd.cc
    backup/restore_caches.cc
    backup/restore_clients.cc
    backup/restore_keyspaces.cc
    backup/restore_outcome.cc
    backup/restore_closure.cc
    backup/point_rows.cc
    admin/shard_moves.cc
    admin/recovery_steps.cc
    admin/shard_recover.cc
    admin/shard_verify.cc
    flags/tls_flags.cc
    admin/keyspace_commands.cc
    laboratory.cc
    help/manual_command.cc
    admin/node_command.cc
    admin/settings_command.cc
    admin/standby_command.cc
    admin/site_command.cc
    admin/site_report.cc
    admin/revocation_command.cc
    admin/user_command.cc
    admin/standby_report.cc
    flags/number_validators.cc
    program.cc
    scan/json_lines.cc
    scan/jsonl_export.cc
    scan/scan_client.cc
    scan/scan_commands.cc
    server/master_key_command.cc
    server/recover_command.cc
    server/fork_command.cc
    server/server_command.cc
    tools/bundle_collector.cc
    tools/cert_command.cc
    tools/debug_command.cc
    tools/exclusive_file.cc
    tools/tar_archive.cc
    data/txn_command.cc
    help/version_command.cc
  HEADERS
    data/bench_command.h
    commands.h
    laboratory.h
    flags/number_validators.h
    program.h
  INTERNAL_HEADERS
    admin/admin_client.h
    backup/backup_client.h
    backup/backup_location.h
    backup/backup_report.h
    backup/backup_retention.h
    backup/create_command.h
    store/store_attach.h
    store/store_url.h
    backup/etcd_loader.h
    backup/etcd_revisions.h
    changes/change_lines.h
    changes/initial_keys.h
    changes/upserts.h
    etcd_import/import_etcd.h
    etcd_import/import_target.h
    etcd_import/running_source.h
    data/load_endpoints.h
    data/omitted_keyspaces.h
    data/rdb_export.h
    admin/replication_change.h
    admin/resharding.h
    demo/demo_cluster.h
    demo/demo_data.h
    demo/demo_etcd.h
    demo/demo_load.h
    demo/demo_shards.h
    admin/change_preview.h
    admin/cluster_reports.h
    help/sections.h
    admin/keyspace_alter.h
    admin/keyspace_flags.h
    admin/keyspace_report.h
    flags/password_flags.h
    admin/placement_summary.h
    flags/redis_flags.h
    backup/restore.h
    backup/restore_etcd.h
    backup/restore_caches.h
    backup/restore_clients.h
    backup/restore_keyspaces.h
    backup/restore_outcome.h
    backup/restore_closure.h
    backup/point_rows.h
    backup/real_time_listener.h
    admin/shard_moves.h
    admin/recovery_steps.h
    admin/shard_recover.h
    admin/shard_verify.h
    admin/standby_report.h
    admin/site_report.h
    flags/tls_flags.h
    scan/json_lines.h
    scan/jsonl_export.h
    scan/scan_client.h
    scan/scan_commands.h
    tools/bundle_collector.h
    tools/exclusive_file.h
    tools/tar_archive.h
  DEPS storage/backup storage/tables base cli/bench cli/chunk_store cli/client codec cli/terminal
       platform/encryption codec/etcd storage/etcd platform/file gateway/resp storage/kv
       cli/migrate model platform/object_store port protocol/engines codec/rdb node/server
       platform/tls cluster routing/changes
  TESTS
    changes/change_lines_test.cc
    flags/aliases_test.cc
    data/bench_command_test.cc
    admin/placement_summary_test.cc
    scan/json_lines_test.cc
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

# jemalloc uses less memory and CPU than the C library's allocator. Sanitizers have their own.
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
