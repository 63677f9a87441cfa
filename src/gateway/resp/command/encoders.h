// Encoders translate a command's arguments into state machine operations. They are pure functions
// of the arguments and the context.
#pragma once

#include "gateway/resp/command/plan.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace ostraka::gateway::resp {

// strings
bool encode_get(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_set(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_get_siblings(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_put_sibling(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_setnx(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_setex(const EncodeContext& context, Arguments args, Plan& plan);  // and PSETEX
bool encode_getset(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_getdel(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_getex(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_mget(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_mset(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_msetnx(const EncodeContext& context, Arguments args, Plan& plan);
// INCR, DECR, INCRBY, DECRBY
bool encode_increment(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_append(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_strlen(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_getrange(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_setrange(const EncodeContext& context, Arguments args, Plan& plan);

// bitmaps
bool encode_setbit(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_getbit(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_bitcount(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_bitpos(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_bitop(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_bitfield(const EncodeContext& context, Arguments args, Plan& plan);

// HyperLogLogs
bool encode_pfadd(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_pfcount(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_pfmerge(const EncodeContext& context, Arguments args, Plan& plan);

// keys
bool encode_remove(const EncodeContext& context, Arguments args, Plan& plan);  // DEL, UNLINK
bool encode_exists(const EncodeContext& context, Arguments args, Plan& plan);  // EXISTS, TOUCH
bool encode_type(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_rename(const EncodeContext& context, Arguments args, Plan& plan);  // and RENAMENX
bool encode_copy(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_move(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_swapdb(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_memory_usage(const EncodeContext& context, Arguments args, Plan& plan);
// EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT
bool encode_expire(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_persist(const EncodeContext& context, Arguments args, Plan& plan);
// TTL, PTTL, EXPIRETIME, PEXPIRETIME
bool encode_ttl(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_object(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_randomkey(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_keys(const EncodeContext& context, Arguments args, Plan& plan);  // inside MULTI
bool encode_dbsize(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_flush(const EncodeContext& context, Arguments args, Plan& plan);

// hashes and sets
// Of a stream's consumer group or consumer. For fields and members see name_limits.h.
inline constexpr std::size_t kGroupNameMax = std::size_t{64} << 10;
// The most elements that SORT or a geo search processes. The reactor is blocked meanwhile.
inline constexpr std::size_t kComputedElementsMax = 200'000;
bool encode_hset(const EncodeContext& context, Arguments args, Plan& plan);  // HMSET, HSETNX
bool encode_sadd(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_element_remove(const EncodeContext& context, Arguments args, Plan& plan);
// HGET, HMGET, HEXISTS, HSTRLEN, SISMEMBER, SMISMEMBER
bool encode_element_get(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_element_count(const EncodeContext& context, Arguments args, Plan& plan);
// HGETALL, HKEYS, HVALS, SMEMBERS
bool encode_element_all(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_element_random(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_element_scan(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_hincrby(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_spop(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_smove(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_set_combine(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_set_store(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_sintercard(const EncodeContext& context, Arguments args, Plan& plan);

// hash field expiry
bool encode_hgetdel(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_hgetex(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_hpersist(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_hsetex(const EncodeContext& context, Arguments args, Plan& plan);
// HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT
bool encode_hexpire(const EncodeContext& context, Arguments args, Plan& plan);
// HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME
bool encode_httl(const EncodeContext& context, Arguments args, Plan& plan);

// sorted sets
bool encode_zadd(const EncodeContext& context, Arguments args, Plan& plan);  // and ZINCRBY
bool encode_zrange(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_zcount(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_zrank(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_zpop(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_zcombine(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_zmpop(const EncodeContext& context, Arguments args, Plan& plan);
// lists
bool encode_list_push(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_list_pop(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_llen(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lrange(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lindex(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lmove(const EncodeContext& context, Arguments args, Plan& plan);  // and RPOPLPUSH
bool encode_ltrim(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lset(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lrem(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_linsert(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lpos(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_lmpop(const EncodeContext& context, Arguments args, Plan& plan);
// BLPOP, BRPOP, BZPOPMIN, BZPOPMAX
bool encode_blocking_pop(const EncodeContext& context, Arguments args, Plan& plan);
// BLMOVE, BRPOPLPUSH, BLMPOP, BZMPOP, encoded as their non-blocking variants
bool encode_non_blocking_variant(const EncodeContext& context, Arguments args, Plan& plan);

// streams
bool encode_xadd(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xtrim(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xlen(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xdel(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xrange(const EncodeContext& context, Arguments args, Plan& plan);  // and XREVRANGE
bool encode_xsetid(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xinfo(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xgroup(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xack(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xpending(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xclaim(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xautoclaim(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_xread(const EncodeContext& context, Arguments args, Plan& plan);  // and XREADGROUP
// Checks whether the same read would return entries, and finds the ids to wait for otherwise.
bool encode_stream_peek(const EncodeContext& context, Arguments args, Plan& plan);

// geospatial indexes
bool encode_geoadd(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_geo_members(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_geodist(const EncodeContext& context, Arguments args, Plan& plan);
// GEOSEARCH and GEORADIUS around given coordinates
bool encode_geo_search(const EncodeContext& context, Arguments args, Plan& plan);

bool encode_dump(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_restore(const EncodeContext& context, Arguments args, Plan& plan);
// In a transaction, a RESTORE that finds an existing key must not abort the other commands.
bool restore_needs_atomic_steps(Arguments args, bool in_transaction);
bool encode_lcs(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_sort(const EncodeContext& context, Arguments args, Plan& plan);  // and SORT_RO
// Encodes any command with a key so that all its steps run atomically on the shard's leader.
bool encode_at_leader(const EncodeContext& context, Arguments args, Plan& plan);
// EVAL, EVALSHA, EVAL_RO, EVALSHA_RO
bool encode_script(const EncodeContext& context, Arguments args, Plan& plan);
bool encode_once(const EncodeContext& context, Arguments args, Plan& plan);

// Converts the argument of EX, PX, EXAT, PXAT or EXPIRE to milliseconds. A relative time counts
// from the log time of the entry. An absolute time counts from 1970 and is at least 1, because 0
// means no expiry. Returns nullopt if out of range; a relative time is checked against `now_ms`.
enum class TimeUnit : std::uint8_t { seconds, milliseconds };
enum class TimeBase : std::uint8_t { relative, absolute };
[[nodiscard]] std::optional<std::int64_t> expiry_from(std::int64_t number, TimeUnit unit,
                                                      TimeBase base, std::int64_t now_ms);

// Adds an operation on the collection args[1], with all later arguments as its value. Every
// `step`-th argument is an element name, whose length is checked.
[[nodiscard]] bool add_element_operation(const EncodeContext& context, Arguments args,
                                         std::size_t step, codec::Operation operation, Plan& plan);

}  // namespace ostraka::gateway::resp
