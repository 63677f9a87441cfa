// The Lua scripts that change the chunk store's index. Each may run twice for one request.
//
// KEYS[1] is the index and KEYS[2] the set of uploads. An upload is "ID SIZE". Its score is the
// time at which it is abandoned, or 0 once it is garbage.
#pragma once

#include <string_view>

namespace ostraka::chunk_store {

// ARGV: the upload, and the seconds that it may take.
inline constexpr std::string_view kBeginScript = R"(
return redis.call('ZADD', KEYS[2], 'NX', redis.call('TIME')[1] + ARGV[2], ARGV[1]))";

// ARGV: the key, the upload, and "replace" or "create". Returns "stored", "exists" or "abandoned".
// An abandoned upload is added again, because its last chunks may have arrived after a collection.
inline constexpr std::string_view kPublishScript = R"(
local old = redis.call('ZRANGEBYLEX', KEYS[1], '[' .. ARGV[1] .. '\t', '(' .. ARGV[1] .. '\n')[1]
local new = ARGV[1] .. '\t' .. ARGV[2]
if old == new then return 'stored' end
local is_taken = old and ARGV[3] == 'create'
if is_taken or tonumber(redis.call('ZSCORE', KEYS[2], ARGV[2]) or 0) == 0 then
  redis.call('ZADD', KEYS[2], 0, ARGV[2])
  return is_taken and 'exists' or 'abandoned'
end
if old then
  redis.call('ZREM', KEYS[1], old)
  redis.call('ZADD', KEYS[2], 0, string.sub(old, #ARGV[1] + 2))
end
redis.call('ZREM', KEYS[2], ARGV[2])
redis.call('ZADD', KEYS[1], 0, new)
return 'stored')";

// ARGV: the key and its upload. Naming the upload keeps a repetition from removing a later object.
inline constexpr std::string_view kRemoveScript = R"(
if redis.call('ZREM', KEYS[1], ARGV[1] .. '\t' .. ARGV[2]) == 1 then
  redis.call('ZADD', KEYS[2], 0, ARGV[2])
end
return 0)";

// Marks some abandoned uploads as garbage, and returns some garbage.
inline constexpr std::string_view kClaimScript = R"(
local due = redis.call('ZRANGEBYSCORE', KEYS[2], 0, redis.call('TIME')[1], 'LIMIT', 0, 8)
for _, upload in ipairs(due) do redis.call('ZADD', KEYS[2], 0, upload) end
return due)";

}  // namespace ostraka::chunk_store
