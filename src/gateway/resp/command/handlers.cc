#include "gateway/resp/command/handlers.h"

#include "gateway/resp/acl/user_change_job.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/handler_table.h"
#include "gateway/resp/consistency/conflict_commands.h"
#include "gateway/resp/consistency/leaderless_commands.h"
#include "gateway/resp/etcd/etcd_commands.h"
#include "gateway/resp/psync/replicas.h"
#include "gateway/resp/scan/parallel_scan.h"
#include "gateway/resp/scan/range_job.h"
#include "gateway/resp/script/script_plan.h"
#include "gateway/resp/sentinel/sentinel_commands.h"
#include "gateway/resp/server/cache_commands.h"
#include "gateway/resp/server/cluster_wide_commands.h"
#include "gateway/resp/txn/handle_commands.h"
#include "gateway/resp/txn/interactive_commands.h"
#include "gateway/resp/types/geo/geo_search.h"
#include "gateway/resp/types/key/key_condition.h"
#include "gateway/resp/types/key/sorting.h"
#include "gateway/resp/types/stream/encode_entry_removal.h"
#include "gateway/resp/types/stream/stream_arguments.h"
#include "gateway/resp/types/string/conditional_strings.h"

namespace ostraka::gateway::resp {
namespace {

using Table = HandlerTable;

constexpr void add_strings(Table& table) {
  table.encode(CommandId::append, encode_append);
  table.encode(CommandId::decr, encode_increment);
  table.encode(CommandId::decrby, encode_increment);
  table.encode(CommandId::get, encode_get);
  table.encode(CommandId::ostraka_get, encode_get_siblings);
  table.encode(CommandId::ostraka_put, encode_put_sibling);
  table.encode(CommandId::ostraka_conflicts, encode_conflicts);
  table.encode(CommandId::ostraka_resolve, encode_conflicts);
  table.local(CommandId::ostraka_consistency, answer_consistency);
  table.encode(CommandId::getdel, encode_getdel);
  table.encode(CommandId::getex, encode_getex);
  table.encode(CommandId::getrange, encode_getrange);
  table.encode(CommandId::getset, encode_getset);
  table.encode(CommandId::incr, encode_increment);
  table.encode(CommandId::incrby, encode_increment);
  table.job(CommandId::incrbyfloat, run_incrbyfloat);
  table.computed(CommandId::incrbyfloat);
  table.encode(CommandId::lcs, encode_lcs);
  table.encode(CommandId::mget, encode_mget);
  table.encode(CommandId::mset, encode_mset);
  table.encode(CommandId::msetnx, encode_msetnx);
  table.computed(CommandId::msetnx);
  table.encode(CommandId::psetex, encode_setex);
  table.encode(CommandId::set, encode_set);
  table.encode(CommandId::setex, encode_setex);
  table.encode(CommandId::setnx, encode_setnx);
  table.encode(CommandId::setrange, encode_setrange);
  table.encode(CommandId::strlen, encode_strlen);
  table.encode(CommandId::substr, encode_getrange);
}

constexpr void add_bits(Table& table) {
  table.encode(CommandId::bitcount, encode_bitcount);
  table.encode(CommandId::bitfield, encode_bitfield);
  table.encode(CommandId::bitfield_ro, encode_bitfield);
  table.encode(CommandId::bitop, encode_bitop);
  table.encode(CommandId::bitpos, encode_bitpos);
  table.encode(CommandId::getbit, encode_getbit);
  table.encode(CommandId::setbit, encode_setbit);
}

constexpr void add_hyperloglogs(Table& table) {
  table.encode(CommandId::pfadd, encode_pfadd);
  table.encode(CommandId::pfcount, encode_pfcount);
  table.encode(CommandId::pfmerge, encode_pfmerge);
}

constexpr void add_keys(Table& table) {
  table.encode(CommandId::copy, encode_copy);
  table.encode(CommandId::del, encode_remove);
  table.encode(CommandId::exists, encode_exists);
  table.encode(CommandId::expire, encode_expire);
  table.encode(CommandId::expireat, encode_expire);
  table.encode(CommandId::expiretime, encode_ttl);
  table.encode(CommandId::keys, encode_keys);
  table.job(CommandId::keys, run_keys);
  table.encode(CommandId::move, encode_move);
  table.encode(CommandId::object_encoding, encode_object);
  table.encode(CommandId::object_freq, encode_object);
  table.encode(CommandId::object_idletime, encode_object);
  table.encode(CommandId::object_refcount, encode_object);
  table.encode(CommandId::persist, encode_persist);
  table.encode(CommandId::pexpire, encode_expire);
  table.encode(CommandId::pexpireat, encode_expire);
  table.encode(CommandId::pexpiretime, encode_ttl);
  table.encode(CommandId::pttl, encode_ttl);
  table.encode(CommandId::randomkey, encode_randomkey);
  table.encode(CommandId::rename, encode_rename);
  table.encode(CommandId::renamenx, encode_rename);
  table.job(CommandId::scan, run_scan);
  table.job(CommandId::ostraka_range, run_range);
  table.job(CommandId::ostraka_delrange, run_delrange);
  table.encode(CommandId::touch, encode_exists);
  table.encode(CommandId::ttl, encode_ttl);
  table.encode(CommandId::type, encode_type);
  table.encode(CommandId::unlink, encode_remove);
  table.encode(CommandId::dbsize, encode_dbsize);
  table.job(CommandId::dbsize, run_dbsize);
  table.encode(CommandId::flushall, encode_flush);
  table.encode(CommandId::flushdb, encode_flush);
  table.encode(CommandId::memory_usage, encode_memory_usage);
  table.encode(CommandId::swapdb, encode_swapdb);
  table.job(CommandId::watch, run_watch);
}

constexpr void add_local(Table& table) {
  table.local(CommandId::auth, answer_auth);
  table.local(CommandId::client_caching, answer_client_caching);
  table.local(CommandId::client_getname, answer_client_getname);
  table.local(CommandId::client_getredir, answer_client_getredir);
  table.local(CommandId::client_help, answer_help);
  table.local(CommandId::client_id, answer_client_id);
  table.local(CommandId::client_info, answer_client_info);
  table.local(CommandId::client_list, answer_client_list);
  table.local(CommandId::client_no_evict, answer_client_no_evict);
  table.local(CommandId::client_reply, answer_client_reply);
  table.local(CommandId::client_setinfo, answer_client_setinfo);
  table.local(CommandId::client_setname, answer_client_setname);
  table.local(CommandId::client_tracking, answer_client_tracking);
  table.local(CommandId::client_trackinginfo, answer_client_trackinginfo);
  table.local(CommandId::client_unblock, answer_client_unblock);
  table.local(CommandId::echo, answer_echo);
  table.local(CommandId::hello, answer_hello);
  table.local(CommandId::ping, answer_ping);
  table.local(CommandId::quit, answer_quit);
  table.local(CommandId::reset, answer_reset);
  table.local(CommandId::select, answer_select);
  table.job(CommandId::select, run_select);
  table.job_unless(CommandId::select, is_select_local);
  table.local(CommandId::command, answer_command);
  table.local(CommandId::command_count, answer_command_count);
  table.local(CommandId::command_docs, answer_command_docs);
  table.local(CommandId::command_getkeys, answer_command_getkeys);
  table.local(CommandId::command_getkeysandflags, answer_command_getkeys);
  table.local(CommandId::command_help, answer_help);
  table.local(CommandId::command_info, answer_command_info);
  table.local(CommandId::command_list, answer_command_list);
  table.local(CommandId::config_get, answer_config_get);
  table.local(CommandId::config_help, answer_help);
  table.local(CommandId::config_resetstat, answer_config_resetstat);
  table.local(CommandId::config_set, answer_config_set);
  table.local(CommandId::object_help, answer_help);
  table.local(CommandId::info, answer_info);
  table.local(CommandId::role, answer_role);
  table.local(CommandId::time, answer_time);
  table.local(CommandId::wait, answer_wait);
  table.is_barrier(CommandId::wait);
  table.local(CommandId::unwatch, answer_unwatch);
  table.local(CommandId::ostraka_begin, answer_begin);
  table.job(CommandId::ostraka_commit, run_commit);
  table.local(CommandId::ostraka_rollback, answer_rollback);
  table.job(CommandId::ostraka_step, run_on_handle);
}

constexpr void add_users(Table& table) {
  table.local(CommandId::acl_cat, answer_acl_cat);
  table.job(CommandId::acl_deluser, run_user_change);
  table.local(CommandId::acl_dryrun, answer_acl_dryrun);
  table.local(CommandId::acl_genpass, answer_acl_genpass);
  table.local(CommandId::acl_getuser, answer_acl_getuser);
  table.local(CommandId::acl_help, answer_help);
  table.local(CommandId::acl_list, answer_acl_list);
  table.local(CommandId::acl_load, answer_acl_load);
  table.local(CommandId::acl_log, answer_acl_log);
  table.local(CommandId::acl_save, answer_acl_save);
  table.job(CommandId::acl_setuser, run_user_change);
  table.local(CommandId::acl_users, answer_acl_users);
  table.local(CommandId::acl_whoami, answer_acl_whoami);
}

constexpr void add_operators(Table& table) {
  for (const CommandId id :
       {CommandId::client_kill, CommandId::client_pause, CommandId::client_unpause}) {
    table.local(id, answer_client_control);
    table.job(id, run_client_control);
    table.job_unless(id, is_client_control_local);
  }
  table.job(CommandId::config_set, run_config_set);
  table.job_unless(CommandId::config_set, is_config_set_local);
  table.job(CommandId::info, run_info);
  table.job_unless(CommandId::info, is_info_local);
  table.local(CommandId::latency_doctor, answer_latency_doctor);
  table.local(CommandId::latency_graph, answer_latency_graph);
  table.local(CommandId::latency_help, answer_help);
  table.local(CommandId::latency_histogram, answer_latency_histogram);
  table.local(CommandId::latency_history, answer_latency_history);
  table.local(CommandId::latency_latest, answer_latency_latest);
  table.local(CommandId::latency_reset, answer_latency_reset);
  table.local(CommandId::memory_doctor, answer_memory_doctor);
  table.local(CommandId::memory_help, answer_help);
  table.local(CommandId::memory_stats, answer_memory_stats);
  table.local_in_turn(CommandId::monitor, answer_monitor);
  table.local(CommandId::slowlog_get, answer_slowlog_get);
  table.local(CommandId::slowlog_help, answer_help);
  table.local(CommandId::slowlog_len, answer_slowlog_len);
  table.local(CommandId::slowlog_reset, answer_slowlog_reset);
}

constexpr void add_sentinel(Table& table) {
  for (const CommandId id :
       {CommandId::sentinel_ckquorum, CommandId::sentinel_get_master_addr_by_name,
        CommandId::sentinel_master, CommandId::sentinel_masters, CommandId::sentinel_myid,
        CommandId::sentinel_replicas, CommandId::sentinel_sentinels, CommandId::sentinel_slaves}) {
    table.local(id, answer_sentinel);
  }
  table.local(CommandId::sentinel_help, answer_help);
}

constexpr void add_admin(Table& table) {
  table.local(CommandId::lastsave, answer_lastsave);
  table.local(CommandId::lolwut, answer_lolwut);
  table.local(CommandId::module_help, answer_help);
  table.local(CommandId::module_list, answer_module_list);
  table.local(CommandId::replicaof, answer_replicaof);
  table.local(CommandId::slaveof, answer_replicaof);
  table.local(CommandId::replconf, answer_replconf);
  table.job(CommandId::psync, run_psync);
  table.job(CommandId::sync, run_sync);
  table.job(CommandId::ostraka_backup, run_backup);
  table.job(CommandId::ostraka_standby, run_standby);
  table.job(CommandId::ostraka_site, run_site);
  table.job(CommandId::ostraka_scan, run_parallel_scan);
  for (const CommandId id : {CommandId::bgrewriteaof,
                             CommandId::bgsave,
                             CommandId::cluster_addslots,
                             CommandId::cluster_addslotsrange,
                             CommandId::cluster_bumpepoch,
                             CommandId::cluster_delslots,
                             CommandId::cluster_delslotsrange,
                             CommandId::cluster_failover,
                             CommandId::cluster_flushslots,
                             CommandId::cluster_forget,
                             CommandId::cluster_links,
                             CommandId::cluster_meet,
                             CommandId::cluster_replicate,
                             CommandId::cluster_reset,
                             CommandId::cluster_saveconfig,
                             CommandId::cluster_set_config_epoch,
                             CommandId::cluster_setslot,
                             CommandId::config_rewrite,
                             CommandId::debug,
                             CommandId::failover,
                             CommandId::memory_malloc_stats,
                             CommandId::memory_purge,
                             CommandId::migrate,
                             CommandId::module_load,
                             CommandId::module_loadex,
                             CommandId::module_unload,
                             CommandId::pfdebug,
                             CommandId::pfselftest,
                             CommandId::save,
                             CommandId::shutdown}) {
    table.local(id, refuse_by_summary);
  }
}

constexpr void add_pubsub(Table& table) {
  table.local_in_turn(CommandId::psubscribe, answer_subscribe);
  table.local_in_turn(CommandId::publish, answer_publish);
  table.local_in_turn(CommandId::punsubscribe, answer_unsubscribe);
  table.local_in_turn(CommandId::spublish, answer_publish);
  table.local_in_turn(CommandId::ssubscribe, answer_subscribe);
  table.local_in_turn(CommandId::subscribe, answer_subscribe);
  table.local_in_turn(CommandId::sunsubscribe, answer_unsubscribe);
  table.local_in_turn(CommandId::unsubscribe, answer_unsubscribe);
  table.local(CommandId::pubsub_channels, answer_pubsub_channels);
  table.local(CommandId::pubsub_help, answer_help);
  table.local(CommandId::pubsub_numpat, answer_pubsub_numpat);
  table.local(CommandId::pubsub_numsub, answer_pubsub_numsub);
  table.local(CommandId::pubsub_shardchannels, answer_pubsub_channels);
  table.local(CommandId::pubsub_shardnumsub, answer_pubsub_numsub);
}

constexpr void add_cluster(Table& table) {
  table.local(CommandId::asking, answer_asking);
  table.local(CommandId::cluster_count_failure_reports, answer_cluster_count_failure_reports);
  table.job(CommandId::cluster_countkeysinslot, run_countkeysinslot);
  table.job(CommandId::cluster_getkeysinslot, run_getkeysinslot);
  table.local(CommandId::cluster_help, answer_help);
  table.local(CommandId::cluster_info, answer_cluster_info);
  table.local(CommandId::cluster_keyslot, answer_cluster_keyslot);
  table.local(CommandId::cluster_myid, answer_cluster_myid);
  table.local(CommandId::cluster_myshardid, answer_cluster_myshardid);
  table.local(CommandId::cluster_nodes, answer_cluster_nodes);
  table.local(CommandId::cluster_replicas, answer_cluster_replicas);
  table.local(CommandId::cluster_shards, answer_cluster_shards);
  table.local(CommandId::cluster_slaves, answer_cluster_replicas);
  table.local(CommandId::cluster_slots, answer_cluster_slots);
  table.local_alone(CommandId::ostraka_last, answer_last);
  table.local_alone(CommandId::ostraka_session, answer_session);
  table.local(CommandId::readonly, answer_readonly);
  table.local(CommandId::readwrite, answer_readwrite);
}

constexpr void add_hashes(Table& table) {
  table.encode(CommandId::hdel, encode_element_remove);
  table.encode(CommandId::hexists, encode_element_get);
  table.encode(CommandId::hget, encode_element_get);
  table.encode(CommandId::hgetall, encode_element_all);
  table.encode(CommandId::hincrby, encode_hincrby);
  table.job(CommandId::hincrbyfloat, run_incrbyfloat);
  table.computed(CommandId::hincrbyfloat);
  table.encode(CommandId::hkeys, encode_element_all);
  table.encode(CommandId::hlen, encode_element_count);
  table.encode(CommandId::hmget, encode_element_get);
  table.encode(CommandId::hmset, encode_hset);
  table.encode(CommandId::hrandfield, encode_element_random);
  table.encode(CommandId::hscan, encode_element_scan);
  table.encode(CommandId::hset, encode_hset);
  table.encode(CommandId::hsetnx, encode_hset);
  table.encode(CommandId::hstrlen, encode_element_get);
  table.encode(CommandId::hvals, encode_element_all);
}

constexpr void add_field_expiry(Table& table) {
  table.encode(CommandId::hexpire, encode_hexpire);
  table.encode(CommandId::hexpireat, encode_hexpire);
  table.encode(CommandId::hexpiretime, encode_httl);
  table.encode(CommandId::hgetdel, encode_hgetdel);
  table.encode(CommandId::hgetex, encode_hgetex);
  table.encode(CommandId::hpersist, encode_hpersist);
  table.encode(CommandId::hpexpire, encode_hexpire);
  table.encode(CommandId::hpexpireat, encode_hexpire);
  table.encode(CommandId::hpexpiretime, encode_httl);
  table.encode(CommandId::hpttl, encode_httl);
  table.encode(CommandId::hsetex, encode_hsetex);
  table.encode(CommandId::httl, encode_httl);
}

constexpr void add_sets(Table& table) {
  table.encode(CommandId::sadd, encode_sadd);
  table.encode(CommandId::scard, encode_element_count);
  table.encode(CommandId::sdiff, encode_set_combine);
  table.encode(CommandId::sdiffstore, encode_set_store);
  table.encode(CommandId::sinter, encode_set_combine);
  table.encode(CommandId::sintercard, encode_sintercard);
  table.encode(CommandId::sinterstore, encode_set_store);
  table.encode(CommandId::sismember, encode_element_get);
  table.encode(CommandId::smembers, encode_element_all);
  table.encode(CommandId::smismember, encode_element_get);
  table.encode(CommandId::smove, encode_smove);
  table.encode(CommandId::spop, encode_spop);
  table.encode(CommandId::srandmember, encode_element_random);
  table.encode(CommandId::srem, encode_element_remove);
  table.encode(CommandId::sscan, encode_element_scan);
  table.encode(CommandId::sunion, encode_set_combine);
  table.encode(CommandId::sunionstore, encode_set_store);
}

constexpr void add_sorted_sets(Table& table) {
  table.encode(CommandId::zadd, encode_zadd);
  table.encode(CommandId::zcard, encode_element_count);
  table.encode(CommandId::zcount, encode_zcount);
  table.encode(CommandId::zdiff, encode_zcombine);
  table.encode(CommandId::zdiffstore, encode_zcombine);
  table.encode(CommandId::zincrby, encode_zadd);
  table.encode(CommandId::zinter, encode_zcombine);
  table.encode(CommandId::zintercard, encode_zcombine);
  table.encode(CommandId::zinterstore, encode_zcombine);
  table.encode(CommandId::zlexcount, encode_zcount);
  table.encode(CommandId::zmpop, encode_zmpop);
  table.encode(CommandId::zmscore, encode_element_get);
  table.encode(CommandId::zpopmax, encode_zpop);
  table.encode(CommandId::zpopmin, encode_zpop);
  table.encode(CommandId::zrandmember, encode_element_random);
  table.encode(CommandId::zrange, encode_zrange);
  table.encode(CommandId::zrangebylex, encode_zrange);
  table.encode(CommandId::zrangebyscore, encode_zrange);
  table.encode(CommandId::zrangestore, encode_zrange);
  table.encode(CommandId::zrank, encode_zrank);
  table.encode(CommandId::zrem, encode_element_remove);
  table.encode(CommandId::zremrangebylex, encode_zcount);
  table.encode(CommandId::zremrangebyrank, encode_zcount);
  table.encode(CommandId::zremrangebyscore, encode_zcount);
  table.encode(CommandId::zrevrange, encode_zrange);
  table.encode(CommandId::zrevrangebylex, encode_zrange);
  table.encode(CommandId::zrevrangebyscore, encode_zrange);
  table.encode(CommandId::zrevrank, encode_zrank);
  table.encode(CommandId::zscan, encode_element_scan);
  table.encode(CommandId::zscore, encode_element_get);
  table.encode(CommandId::zunion, encode_zcombine);
  table.encode(CommandId::zunionstore, encode_zcombine);
}

// A search around given coordinates needs only one read.
bool has_no_center(const ServerContext& /*server*/, Arguments args) {
  return centers_in(find_command(args[0])->id, args).empty();
}

constexpr void add_geo(Table& table) {
  table.encode(CommandId::geoadd, encode_geoadd);
  table.encode(CommandId::geodist, encode_geodist);
  table.encode(CommandId::geohash, encode_geo_members);
  table.encode(CommandId::geopos, encode_geo_members);
  for (const CommandId id :
       {CommandId::georadius, CommandId::georadius_ro, CommandId::georadiusbymember,
        CommandId::georadiusbymember_ro, CommandId::geosearch, CommandId::geosearchstore}) {
    table.encode(id, encode_geo_search);
    table.job(id, run_geo_search);
    table.job_unless(id, has_no_center);
    table.at_leader_if(id, geo_needs_atomic_steps);
  }
}

bool is_enough(const ServerContext& /*server*/, Arguments /*words*/) { return true; }

constexpr void add_sorting(Table& table) {
  for (const CommandId id : {CommandId::sort, CommandId::sort_ro}) {
    table.encode(id, encode_sort);
    table.job(id, run_sort);
    table.job_unless(id, is_enough);  // the multi-step form runs on the leader
    table.at_leader_if(id, sort_needs_atomic_steps);
  }
}

bool is_always_atomic(Arguments /*args*/, bool /*in_transaction*/) { return true; }

constexpr void add_conditional_writes(Table& table) {
  table.encode(CommandId::delex, encode_delex);
  table.encode(CommandId::delifeq, encode_delex);
  table.encode(CommandId::digest, encode_digest);
  table.encode(CommandId::increx, encode_at_leader);
  table.job(CommandId::increx, run_increx);
  table.at_leader_if(CommandId::increx, is_always_atomic);
  table.encode(CommandId::msetex, encode_msetex);
  for (const CommandId id : {CommandId::hsetex, CommandId::msetex}) {
    table.job(id, run_key_condition);
    table.job_unless(id, is_enough);
    table.at_leader_if(id, has_key_condition);
  }
  table.encode(CommandId::xackdel, encode_entry_removal);
  table.encode(CommandId::xdelex, encode_entry_removal);
}

constexpr void add_dumps(Table& table) {
  table.encode(CommandId::dump, encode_dump);
  for (const CommandId id : {CommandId::restore, CommandId::restore_asking}) {
    table.encode(id, encode_restore);
    table.at_leader_if(id, restore_needs_atomic_steps);
  }
}

constexpr void add_lists(Table& table) {
  table.encode(CommandId::lindex, encode_lindex);
  table.encode(CommandId::linsert, encode_linsert);
  table.encode(CommandId::llen, encode_llen);
  table.encode(CommandId::lmove, encode_lmove);
  table.encode(CommandId::lmpop, encode_lmpop);
  table.encode(CommandId::lpop, encode_list_pop);
  table.encode(CommandId::lpos, encode_lpos);
  table.encode(CommandId::lpush, encode_list_push);
  table.encode(CommandId::lpushx, encode_list_push);
  table.encode(CommandId::lrange, encode_lrange);
  table.encode(CommandId::lrem, encode_lrem);
  table.encode(CommandId::lset, encode_lset);
  table.encode(CommandId::ltrim, encode_ltrim);
  table.encode(CommandId::rpop, encode_list_pop);
  table.encode(CommandId::rpoplpush, encode_lmove);
  table.encode(CommandId::rpush, encode_list_push);
  table.encode(CommandId::rpushx, encode_list_push);
}

constexpr void add_streams(Table& table) {
  table.encode(CommandId::xack, encode_xack);
  table.encode(CommandId::xadd, encode_xadd);
  table.encode(CommandId::xautoclaim, encode_xautoclaim);
  table.encode(CommandId::xclaim, encode_xclaim);
  table.encode(CommandId::xdel, encode_xdel);
  table.encode(CommandId::xgroup_create, encode_xgroup);
  table.encode(CommandId::xgroup_createconsumer, encode_xgroup);
  table.encode(CommandId::xgroup_delconsumer, encode_xgroup);
  table.encode(CommandId::xgroup_destroy, encode_xgroup);
  table.local(CommandId::xgroup_help, answer_help);
  table.encode(CommandId::xgroup_setid, encode_xgroup);
  table.encode(CommandId::xinfo_consumers, encode_xinfo);
  table.encode(CommandId::xinfo_groups, encode_xinfo);
  table.local(CommandId::xinfo_help, answer_help);
  table.encode(CommandId::xinfo_stream, encode_xinfo);
  table.encode(CommandId::xlen, encode_xlen);
  table.encode(CommandId::xpending, encode_xpending);
  table.encode(CommandId::xrange, encode_xrange);
  table.blocking_with(CommandId::xread, encode_xread, may_wait_for_streams);
  table.blocking_with(CommandId::xreadgroup, encode_xread, may_wait_for_streams);
  table.encode(CommandId::xrevrange, encode_xrange);
  table.encode(CommandId::xsetid, encode_xsetid);
  table.encode(CommandId::xtrim, encode_xtrim);
}

bool is_script_known(const ServerContext& server, Arguments args) {
  return server.scripts.find(digest_from(args[1])) != nullptr;
}

constexpr void add_scripts(Table& table) {
  table.encode(CommandId::ostraka_once, encode_once);
  table.encode(CommandId::eval, encode_script);
  table.encode(CommandId::eval_ro, encode_script);
  for (const CommandId id : {CommandId::evalsha, CommandId::evalsha_ro}) {
    table.encode(id, encode_script);
    table.job(id, run_evalsha);
    table.job_unless(id, is_script_known);
  }
  table.job(CommandId::script_exists, run_script_exists);
  table.job(CommandId::script_flush, run_script_flush);
  table.job(CommandId::script_load, run_script_load);
  table.local(CommandId::script_debug, answer_script_debug);
  table.local(CommandId::script_help, answer_help);
  for (const CommandId kill : {CommandId::script_kill, CommandId::function_kill}) {
    table.local(kill, answer_script_kill);
    table.job(kill, run_script_kill);
  }
  table.encode(CommandId::fcall, encode_script);
  table.encode(CommandId::fcall_ro, encode_script);
  table.job(CommandId::function_delete, run_function_delete);
  table.job(CommandId::function_dump, run_function_dump);
  table.job(CommandId::function_flush, run_function_flush);
  table.local(CommandId::function_help, answer_help);
  table.job(CommandId::function_list, run_function_list);
  table.job(CommandId::function_load, run_function_load);
  table.job(CommandId::function_restore, run_function_restore);
  table.job(CommandId::function_stats, run_function_stats);
}

constexpr void add_blocking(Table& table) {
  table.blocking(CommandId::blmove, encode_non_blocking_variant);
  table.blocking(CommandId::blmpop, encode_non_blocking_variant);
  table.blocking(CommandId::blpop, encode_blocking_pop);
  table.blocking(CommandId::brpop, encode_blocking_pop);
  table.blocking(CommandId::brpoplpush, encode_non_blocking_variant);
  table.blocking(CommandId::bzmpop, encode_non_blocking_variant);
  table.blocking(CommandId::bzpopmax, encode_blocking_pop);
  table.blocking(CommandId::bzpopmin, encode_blocking_pop);
}

// The dispatcher translates these commands in an etcd keyspace, so their handler runs only
// elsewhere.
constexpr void add_etcd(Table& table) {
  for (const CommandId id :
       {CommandId::ostraka_campaign, CommandId::ostraka_leader, CommandId::ostraka_lease,
        CommandId::ostraka_lock, CommandId::ostraka_unlock}) {
    table.local(id, refuse_outside_etcd);
  }
}

constexpr Handlers make_handlers() {
  Table table;
  add_scripts(table);
  add_blocking(table);
  add_streams(table);
  add_sorted_sets(table);
  add_geo(table);
  add_sorting(table);
  add_conditional_writes(table);
  add_dumps(table);
  add_lists(table);
  add_hashes(table);
  add_field_expiry(table);
  add_sets(table);
  add_cluster(table);
  add_pubsub(table);
  add_strings(table);
  add_bits(table);
  add_hyperloglogs(table);
  add_keys(table);
  add_local(table);
  add_users(table);
  add_operators(table);
  add_sentinel(table);
  add_admin(table);
  add_etcd(table);
  return table.handlers();
}

constexpr Handlers kHandlers = make_handlers();

}  // namespace

const Handler& handler_of(CommandId id) { return kHandlers[static_cast<std::size_t>(id)]; }

}  // namespace ostraka::gateway::resp
