// Constant INFO fields for Redis features that Ostraka lacks: forks, the append-only file, eviction
// and defragmentation. Exporters and dashboards expect them; they report no activity.
#pragma once

#include <string_view>

namespace ostraka::gateway::resp::at_rest {

inline constexpr std::string_view kServer = "hz:10\r\nconfigured_hz:10\r\nio_threads_active:0\r\n";

inline constexpr std::string_view kClients =
    "client_recent_max_input_buffer:0\r\nclient_recent_max_output_buffer:0\r\n"
    "clients_in_timeout_table:0\r\n";

inline constexpr std::string_view kMemory =
    "used_memory_startup:0\r\nused_memory_overhead:0\r\nused_memory_functions:0\r\n"
    "used_memory_vm_eval:0\r\nused_memory_lua:0\r\nused_memory_vm_functions:0\r\n"
    "used_memory_vm_total:0\r\nused_memory_scripts:0\r\nused_memory_scripts_eval:0\r\n"
    "allocator_frag_ratio:1.00\r\nallocator_frag_bytes:0\r\nallocator_rss_ratio:1.00\r\n"
    "allocator_rss_bytes:0\r\nmem_fragmentation_ratio:1.00\r\nmem_fragmentation_bytes:0\r\n"
    "mem_not_counted_for_evict:0\r\nmem_replication_backlog:0\r\nmem_total_replication_buffers:"
    "0\r\n"
    "mem_clients_slaves:0\r\nmem_cluster_links:0\r\nmem_aof_buffer:0\r\n"
    "active_defrag_running:0\r\nlazyfree_pending_objects:0\r\nlazyfreed_objects:0\r\n";

inline constexpr std::string_view kPersistence =
    "async_loading:0\r\nrdb_changes_since_last_save:0\r\nrdb_last_bgsave_time_sec:-1\r\n"
    "rdb_current_bgsave_time_sec:-1\r\nrdb_saves:0\r\nrdb_last_cow_size:0\r\n"
    "rdb_last_load_keys_expired:0\r\nrdb_last_load_keys_loaded:0\r\naof_rewrite_scheduled:0\r\n"
    "aof_last_rewrite_time_sec:-1\r\naof_current_rewrite_time_sec:-1\r\n"
    "aof_last_bgrewrite_status:ok\r\naof_last_cow_size:0\r\nmodule_fork_in_progress:0\r\n"
    "module_fork_last_cow_size:0\r\naof_current_size:0\r\naof_base_size:0\r\n"
    "aof_pending_rewrite:0\r\naof_buffer_length:0\r\naof_pending_bio_fsync:0\r\n"
    "aof_delayed_fsync:0\r\n";

inline constexpr std::string_view kStats =
    "total_net_repl_input_bytes:0\r\ntotal_net_repl_output_bytes:0\r\nsync_full:0\r\n"
    "sync_partial_ok:0\r\nsync_partial_err:0\r\nexpired_stale_perc:0.00\r\n"
    "expired_time_cap_reached_count:0\r\nexpire_cycle_cpu_milliseconds:0\r\n"
    "total_eviction_exceeded_time:0\r\ncurrent_eviction_exceeded_time:0\r\nlatest_fork_usec:0\r\n"
    "total_forks:0\r\nmigrate_cached_sockets:0\r\nslave_expires_tracked_keys:0\r\n"
    "active_defrag_hits:0\r\nactive_defrag_misses:0\r\nactive_defrag_key_hits:0\r\n"
    "active_defrag_key_misses:0\r\n"
    "unexpected_error_replies:0\r\ndump_payload_sanitizations:0\r\n"
    "io_threaded_reads_processed:0\r\nio_threaded_writes_processed:0\r\n"
    "reply_buffer_shrinks:0\r\nreply_buffer_expands:0\r\n";

inline constexpr std::string_view kReplication =
    "master_failover_state:no-failover\r\n"
    "master_replid2:0000000000000000000000000000000000000000\r\nmaster_repl_offset:0\r\n"
    "second_repl_offset:-1\r\nrepl_backlog_active:0\r\nrepl_backlog_size:0\r\n"
    "repl_backlog_first_byte_offset:0\r\nrepl_backlog_histlen:0\r\nslave_priority:100\r\n";

inline constexpr std::string_view kCpu =
    "used_cpu_sys_children:0.000000\r\nused_cpu_user_children:0.000000\r\n";

}  // namespace ostraka::gateway::resp::at_rest
