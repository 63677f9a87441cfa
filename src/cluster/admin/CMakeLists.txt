ostraka_module(
  NAME cluster/admin
  LAYER 5a
  SOURCES
    api/access_requests.cc
    api/admin_api.cc
    api/conversion_requests.cc
    api/database_requests.cc
    api/keyspace_changes.cc
    api/keyspace_preview.cc
    api/keyspace_requests.cc
    api/loss_advice.cc
    api/node_requests.cc
    api/replication_change.cc
    api/request_context.cc
    api/retention.cc
    api/settings_requests.cc
    api/site_requests.cc
    api/shard_requests.cc
    api/standby_guard.cc
    api/standby_requests.cc
    api/store_recovery_requests.cc
    api/store_requests.cc
    http_access.cc
    http_routes.cc
    reports/health.cc
    reports/usage_history.cc
    status/cache_metrics.cc
    status/change_streams.cc
    status/leaderless_metrics.cc
    status/node_status.cc
    status/replica_counters.cc
    status/backup_status.cc
    user_routes.cc
    views/keyspace_view.cc
    views/node_view.cc
    views/replication_guarantees.cc
    views/standby_view.cc
  HEADERS
    api/admin_api.h
    http_access.h
    http_routes.h
    reports/health.h
    reports/node_reply.h
    reports/usage_history.h
    status/change_streams.h
    status/leaderless_metrics.h
    status/backup_status.h
    status/node_status.h
    status/replica_counters.h
    views/keyspace_view.h
    views/replication_guarantees.h
    views/standby_view.h
  INTERNAL_HEADERS
    api/conversion_requests.h
    api/database_requests.h
    api/handlers.h
    api/keyspace_changes.h
    api/keyspace_preview.h
    api/replication_change.h
    api/request_context.h
    api/retention.h
    api/loss_advice.h
    api/standby_guard.h
    api/store_requests.h
    status/cache_metrics.h
    user_routes.h
    views/node_view.h
  TESTS
    reports/reports_test.cc
    status/node_status_test.cc
    views/replication_guarantees_test.cc
  FUZZ reports/reports_fuzz.cc
  DEPS base cluster codec gateway/http gateway/memory gateway/resp routing/leaderless model
       replication/peer cluster/placement port replication/replica routing/router
       replication/replica_store routing/changes cluster/standby cluster/multi_leader gateway/auth
       storage/tables gateway/admission
  EXTERNAL fmt::fmt
  PUBLIC_EXTERNAL nlohmann_json::nlohmann_json)
