"""Typical application scripts, each with a few calls: (keys, arguments)."""

TOKEN_BUCKET = """
local now = tonumber(ARGV[3])
local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = tonumber(state[1]) or tonumber(ARGV[2])
local at = tonumber(state[2]) or now
tokens = math.min(tonumber(ARGV[2]), tokens + (now - at) * tonumber(ARGV[1]))
local allowed = tokens >= 1
if allowed then tokens = tokens - 1 end
redis.call('HSET', KEYS[1], 'tokens', tokens, 'at', now)
redis.call('EXPIRE', KEYS[1], 3600)
return {allowed, tostring(tokens)}
"""

SLIDING_WINDOW = """
local now, window, limit = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - window)
local count = redis.call('ZCARD', KEYS[1])
if count < limit then
  redis.call('ZADD', KEYS[1], now, ARGV[4])
  redis.call('PEXPIRE', KEYS[1], window * 1000)
  return limit - count - 1
end
return redis.error_reply('LIMIT ' .. redis.call('ZRANGE', KEYS[1], 0, 0, 'WITHSCORES')[2])
"""

UNLOCK = """
if redis.call('GET', KEYS[1]) == ARGV[1] then
  return redis.call('DEL', KEYS[1])
else
  return 0
end
"""

MOVE_DUE_JOBS = """
local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', 0, ARGV[2])
if #due > 0 then
  redis.call('ZREM', KEYS[1], unpack(due))
  for i = 1, #due do
    local job = cjson.decode(redis.call('HGET', KEYS[3], due[i]) or '{"tries":0}')
    job.tries = job.tries + 1
    redis.call('HSET', KEYS[3], due[i], cjson.encode(job))
    redis.call('LPUSH', KEYS[2], due[i])
  end
end
return due
"""

GET_OR_SET = """
local value = redis.call('GET', KEYS[1])
if not value then
  value = ARGV[1]
  redis.call('SET', KEYS[1], value, 'EX', ARGV[2])
end
return {value, redis.call('TYPE', KEYS[1])}
"""

KNOWN = {
    "token bucket": (TOKEN_BUCKET, [(["bucket"], [1, 2, at]) for at in (10, 10, 10, 11, 20.5)]),
    "sliding window": (SLIDING_WINDOW,
                       [(["window"], [at, 10, 2, "r%d" % at]) for at in (100, 101, 102, 111, 112)]),
    "unlock": (UNLOCK, [(["lock"], ["mine"]), (["lock"], ["yours"])]),
    "move due jobs": (MOVE_DUE_JOBS, [(["delayed", "waiting", "jobs"], [at, 2])
                                      for at in (0, 5, 5, 100)]),
    "get or set": (GET_OR_SET, [(["cached"], ["new", 100]), (["cached"], ["newer", 100])]),
}

# The initial data for the scripts above.
BEFORE = [("SET", "lock", "yours"), ("ZADD", "delayed", 1, "a", 2, "b", 3, "c", 50, "d")]

# Standalone scripts that test values, errors and libraries.
SINGLE = [
    "return {1, 'a', true, false, 1.9, {2, {ok = 'x'}}, nil, 3}",
    "return {err = 'MY words'}", "return {err = 'word'}", "return {ok = 'a\\r\\nb'}",
    "return redis.error_reply('boom')", "return redis.error_reply('-MY boom')",
    "return redis.error_reply(5)", "return redis.status_reply('fine')",
    "return {double = 3.14}", "return {map = {a = 1}}", "return {set = {a = true}}",
    "return {big_number = '123'}", "return {verbatim_string = {format = 'txt', string = 'abc'}}",
    "redis.setresp(3) return {true, false}", "redis.setresp(4)", "redis.setresp()",
    "error('boom')", "error({err = 'MY boom'})", "local t\nreturn t.x", "return x", "x = 5",
    "string.x = 5", "rawset(_G, 'x', 5)", "retur 5", "return (", "return 'x",
    "local function f() error('deep') end\n\nf()", "return redis.call()",
    "return redis.call('nope')", "return redis.call('get')", "return redis.call('get', {})",
    "return redis.call('multi')", "return redis.call('eval', 'return 1', 0)",
    "redis.call('set', 'text', 'x') return redis.call('incr', 'text')",
    "redis.call('set', 'text', 'x') return redis.pcall('incr', 'text')",
    "redis.call('set', 'text', 'x') return {pcall(redis.call, 'incr', 'text')}",
    "local _, why = pcall(redis.call, 'nope') return why",
    "return {xpcall(function() error('in') end, function(why) return 'out ' .. why end)}",
    "return redis.sha1hex('abc')", "return redis.sha1hex()", "return redis.log(9, 'x')",
    "return redis.log(1)", "return tostring(redis.breakpoint())",
    "return {redis.REDIS_VERSION_NUM, redis.REDIS_VERSION, redis.replicate_commands()}",
    "return redis.acl_check_cmd('get', 'x')", "return redis.acl_check_cmd('nope')",
    "math.randomseed(7) return {math.random(100), math.random(5, 9), tostring(math.random())}",
    "return math.random(0)", "return cjson.encode({1, 2, {a = 'b'}, cjson.null})",
    "return cjson.encode({[1] = 1, [100] = 2})", "return cjson.decode('[1,{\"a\":[]}]')",
    "return cjson.decode('{')", "return cjson.encode({a = 0/0})",
    "return cjson.encode({0.1, 1e20})",
    "return cmsgpack.pack(1, -1, 200, -200, 70000, -70000, 2^33, -2^33, 0.5, 0.1)",
    "return cmsgpack.pack({1, {a = true}, ('x'):rep(40)}, {}, ('y'):rep(300))",
    "return {cmsgpack.unpack(cmsgpack.pack({1, {a = true}}, 'x', 5))}",
    "return {cmsgpack.unpack_one(cmsgpack.pack(5, 6), 1)}", "return cmsgpack.unpack('\\147\\1')",
    "return {cmsgpack.unpack_limit(cmsgpack.pack(5, 6, 7), 2)}", "return cmsgpack.pack()",
    "return struct.pack('<I2>i4!8dbs', 258, -5, 1.5, -1, 'abc')", "return struct.size('!4bi4')",
    "return {struct.unpack('>I2i4s', struct.pack('>I2i4s', 258, -5, 'abc'))}",
    "return {struct.unpack('Bc0', '\\3abcd')}", "return struct.pack('q', 1)",
    "return struct.unpack('i4', 'abc')", "return struct.pack('c5', 'abc')",
    "return {bit.band(255, 15), bit.tohex(255), bit.lshift(1, 31)}",
    "return {loadstring('return 6')(), loadstring('(') == nil}",
    "return {#KEYS, #ARGV, KEYS[1] == nil}", "return {table.concat({1, 2}, '-'), ('x'):rep(3)}",
    "return redis.call('set', 'n', 3.0)",
    "redis.call('set', 'n', 0.1) return redis.call('get', 'n')",
    "redis.call('set', 'n', 1e17) return redis.call('get', 'n')",
    "redis.call('set', 'n', 123456789012345) return redis.call('get', 'n')",
    "redis.call('select', 3) redis.call('set', 'in3', 1) return redis.call('dbsize')",
    "return redis.call('exists', 'in3')", "return redis.call('object', 'help')[1]",
    "#!lua flags=no-writes\nreturn redis.call('set', 'a', 'b')", "#!lua flags=foo\nreturn 1",
    "#!lua x=y\nreturn 1", "#!python\nreturn 1", "#!lua\nreturn nope", "#!lua",
]

# Function libraries: the arguments of FUNCTION and FCALL, in order.
ONE = "#!lua name=one\n"
FUNCTIONS = [
    ("FUNCTION", "FLUSH"),
    ("FUNCTION", "LOAD", ONE + "redis.register_function('f', function(keys, args) "
     "return {#keys, #args, keys[1], args[1]} end)"),
    ("FCALL", "f", 1, "a", "b", "c"), ("FCALL", "none", 0), ("FCALL", "f", "x"),
    ("FCALL", "f", 5, "a"), ("FCALL", "f", -1), ("FUNCTION", "LIST"),
    ("FUNCTION", "LIST", "LIBRARYNAME", "o*", "WITHCODE"), ("FUNCTION", "LIST", "nope"),
    ("FUNCTION", "LOAD", ONE + "redis.register_function('f', function() end)"),
    ("FUNCTION", "LOAD", "REPLACE", ONE + "redis.register_function{function_name='g', "
     "callback=function() return redis.call('SET', 'a', 'b') end, flags={'no-writes'}, "
     "description='writes'}"),
    ("FCALL", "g", 0), ("FCALL_RO", "g", 0), ("FCALL", "f", 0), ("FUNCTION", "LIST"),
    ("FUNCTION", "LOAD", "#!lua name=two\nredis.register_function('g', function() end)"),
    ("FUNCTION", "LOAD", "#!lua name=two\nlocal n = 5\nredis.register_function('count', function() "
     "return n end)"), ("FCALL", "count", 0),
    ("FUNCTION", "STATS"), ("FUNCTION", "DELETE", "two"), ("FUNCTION", "DELETE", "two"),
    ("FUNCTION", "LOAD", "REPLACE", ONE + "redis.register_function('fail', function()\nerror('x') "
     "end)"), ("FCALL", "fail", 0),
    ("FUNCTION", "LOAD", "REPLACE", ONE + "redis.register_function('keys', function() return KEYS "
     "end)"), ("FCALL", "keys", 0), ("FUNCTION", "RESTORE", "x"), ("FUNCTION", "FLUSH", "x"),
] + [("FUNCTION", "LOAD", code) for code in (
    "return 1", "#!lua\nreturn 1", "#!js name=a\nreturn 1", "#!lua name=a-b\nreturn 1",
    "#!lua name=a b=c\nreturn 1", "#!lua name=a\nreturn 1", "#!lua name=a\nretur 1",
    "#!lua name=a\nx = 5", "#!lua name=a\nredis.register_function('a-b', function() end)",
    "#!lua name=a\nredis.register_function('a')", "#!lua name=a\nredis.register_function('a', 5)",
    "#!lua name=a\nredis.register_function()",
    "#!lua name=a\nredis.register_function({}, function() end)",
    "#!lua name=a\nredis.register_function{function_name='a'}",
    "#!lua name=a\nredis.register_function{callback=function() end}",
    "#!lua name=a\nredis.register_function{function_name='a', callback=5}",
    "#!lua name=a\nredis.register_function{function_name='a', callback=function() end, b=1}",
    "#!lua name=a\nredis.register_function{function_name='a', callback=function() end, "
    "flags={'b'}}",
    "#!lua name=a\nredis.register_function{function_name='a', callback=function() end, flags=5}",
    "#!lua name=a\nfor i = 1, 2 do redis.register_function('a', function() end) end")]

# Mixed case, quotation marks and CRLF line endings.
READER = ("redis.register_function{function_name='Read', callback=function() return 7 end, "
          "flags={'no-writes'}}")
FUNCTIONS += [("FUNCTION", "LOAD", "REPLACE", header + READER) for header in (
    "#!LUA name=r\n", "#!lua name=r\r\n", "#!lua\tNAME=\"r\"\n", "#!lua name=r name=s\n")] + [
    ("FCALL_RO", "Read", 0), ("FCALL_RO", "rEAD", 0), ("FCALL", "read", 0),
    ("FUNCTION", "LOAD", "#!lua name=s\nredis.register_function('READ', function() end)"),
    ("FUNCTION", "FLUSH", "SYNC", "x"), ("FUNCTION", "RESTORE", "a", "b", "c"),
    ("EVAL", "#!lua flags=no-writes\r\nreturn 1", 0),
    ("EVAL", "local a = {} for i = 1, 7999 do a[i] = i end "
     "return redis.call('RPUSH', 'many', unpack(a))", 0),
    ("EVAL_RO", "return redis.call('PUBLISH', 'c', 'm')", 0)]
