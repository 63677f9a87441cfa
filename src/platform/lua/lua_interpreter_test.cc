// The Lua interpreter and its sandbox, with a host that echoes its arguments.
#include "platform/lua/lua_interpreter.h"

#include "base/digest/sha1.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::script {
namespace {

// "ECHO word" returns the word, "REPLY text" returns the text as a raw reply, and "FAIL" fails.
class Echo final : public port::ScriptHost {
 public:
  void call(std::span<const base::ByteView> words, port::ReplyForm form,
            std::string& reply) override {
    calls.emplace_back(words.begin(), words.end());
    last_form = form;
    if (words[0] == "REPLY") {
      reply += words[1];
    } else if (words[0] == "ECHO") {
      reply += "$" + std::to_string(words[1].size()) + "\r\n" + std::string(words[1]) + "\r\n";
    } else {
      reply += "-ERR failed\r\n";
    }
  }
  bool may_call(std::span<const base::ByteView> /*words*/) override { return true; }
  bool knows(std::span<const base::ByteView> words) override { return words[0] == "ECHO"; }

  std::vector<std::vector<std::string>> calls;
  port::ReplyForm last_form = port::ReplyForm::resp2;
};

class Scripts : public ::testing::Test {
 protected:
  void remake(Options options) { interpreter = make_lua_interpreter(std::move(options)); }

  std::string run(const std::string& text, const std::vector<base::ByteView>& keys = {},
                  const std::vector<base::ByteView>& arguments = {},
                  port::ReplyForm form = port::ReplyForm::resp2) {
    const std::string digest = base::sha1_hex(text);
    const port::ScriptProgram program{
        .text = text, .digest = digest, .keys = keys, .arguments = arguments, .form = form};
    const auto script = interpreter->begin(program, host);
    turns = 1;
    while (!script->advance()) {
      ++turns;
    }
    std::string reply = script->take_answer();
    if (const std::size_t at = reply.find(digest); at != std::string::npos) {
      reply.replace(at, digest.size(), "DIGEST");
    }
    return reply;
  }
  // The reply for a raised error, with the suffix that Redis appends.
  static std::string raised(const std::string& error, int line = 1) {
    return "-" + error + " script: DIGEST, on @user_script:" + std::to_string(line) + ".\r\n";
  }

  Echo host;
  std::unique_ptr<port::Interpreter> interpreter = make_lua_interpreter();
  int turns = 0;
};

TEST_F(Scripts, ValuesBecomeReplies) {
  EXPECT_EQ(run("return 'a b'"), "$3\r\na b\r\n");
  EXPECT_EQ(run("return 3.99"), ":3\r\n");
  EXPECT_EQ(run("return -1e30"), ":-9223372036854775808\r\n");
  EXPECT_EQ(run("return true"), ":1\r\n");
  EXPECT_EQ(run("return false"), "$-1\r\n");
  EXPECT_EQ(run("return"), "$-1\r\n");
  EXPECT_EQ(run("return {1, 'b', {true}, nil, 5}"), "*3\r\n:1\r\n$1\r\nb\r\n*1\r\n:1\r\n");
  EXPECT_EQ(run("return {ok = 'fine\\r\\nthis'}"), "+fine  this\r\n");
  EXPECT_EQ(run("return {err = 'MY words'}"), "-MY words\r\n");
  EXPECT_EQ(run("return {err = 'MY two\\r\\nlines'}"), "-MY two  lines\r\n");
  EXPECT_EQ(run("error({err = 'MY two\\r\\nlines'})"), raised("MY two  lines"));
  EXPECT_EQ(run("return {double = 3.14}"), "$18\r\n3.1400000000000001\r\n");
}

TEST_F(Scripts, ValuesBecomeRepliesOfTheThirdProtocol) {
  const auto resp3 = [this](const std::string& text) {
    return run(text, {}, {}, port::ReplyForm::resp3);
  };
  EXPECT_EQ(resp3("return true"), ":1\r\n");
  EXPECT_EQ(resp3("return false"), "_\r\n");
  EXPECT_EQ(resp3("redis.setresp(3) return false"), "#f\r\n");
  EXPECT_EQ(resp3("return {map = {a = 1}}"), "%1\r\n$1\r\na\r\n:1\r\n");
  EXPECT_EQ(resp3("return {set = {a = true}}"), "~1\r\n$1\r\na\r\n");
  EXPECT_EQ(resp3("return {double = 1.5}"), ",1.5\r\n");
  EXPECT_EQ(resp3("return {big_number = '123'}"), "(123\r\n");
  EXPECT_EQ(resp3("return {verbatim_string = {format = 'txt', string = 'abc'}}"),
            "=7\r\ntxt:abc\r\n");
}

TEST_F(Scripts, RepliesBecomeValues) {
  const auto value = [this](const std::string& reply, const std::string& expression) {
    return run("redis.setresp(3) local v = redis.call('REPLY', ARGV[1]) return tostring(" +
                   expression + ")",
               {}, {reply});
  };
  EXPECT_EQ(value(":-5\r\n", "v"), "$2\r\n-5\r\n");
  EXPECT_EQ(value("$-1\r\n", "v"), "$5\r\nfalse\r\n");
  EXPECT_EQ(value("*-1\r\n", "v"), "$5\r\nfalse\r\n");
  EXPECT_EQ(value("_\r\n", "v"), "$3\r\nnil\r\n");
  EXPECT_EQ(value("+OK\r\n", "v.ok"), "$2\r\nOK\r\n");
  EXPECT_EQ(value("*2\r\n:1\r\n*1\r\n$1\r\nx\r\n", "v[2][1]"), "$1\r\nx\r\n");
  EXPECT_EQ(value("%1\r\n$1\r\na\r\n:7\r\n", "v.map.a"), "$1\r\n7\r\n");
  EXPECT_EQ(value("~1\r\n$1\r\na\r\n", "v.set.a"), "$4\r\ntrue\r\n");
  EXPECT_EQ(value(",1.5\r\n", "v.double"), "$3\r\n1.5\r\n");
  EXPECT_EQ(value("#t\r\n", "v"), "$4\r\ntrue\r\n");
  EXPECT_EQ(value("(12\r\n", "v.big_number"), "$2\r\n12\r\n");
  EXPECT_EQ(value("*3\r\n_\r\n:1\r\n_\r\n", "#v"), "$1\r\n0\r\n");  // as in Redis
  EXPECT_EQ(value("=7\r\ntxt:abc\r\n", "v.verbatim_string.string"), "$3\r\nabc\r\n");
}

TEST_F(Scripts, CommandsGetArguments) {
  run("redis.call('ECHO', KEYS[1], ARGV[1], 3, 0.1, 1e17)", {"k"}, {std::string("\0x", 2)});
  ASSERT_EQ(host.calls.size(), 1U);
  EXPECT_EQ(host.calls[0], (std::vector<std::string>{"ECHO", "k", std::string("\0x", 2), "3",
                                                     "0.10000000000000001", "1e+17"}));
}

TEST_F(Scripts, ErrorsOfCommandsEndTheScriptOrAreValues) {
  EXPECT_EQ(run("\nreturn redis.call('FAIL')"), raised("ERR failed", 2));
  EXPECT_EQ(run("return redis.pcall('FAIL')"), "-ERR failed\r\n");
  EXPECT_EQ(run("local ok, text = pcall(redis.call, 'FAIL') return text"), "$10\r\nERR failed\r\n");
  EXPECT_EQ(run("return redis.call()"),
            raised("ERR Please specify at least one argument for this redis lib call"));
  EXPECT_EQ(run("return redis.call('ECHO', {})"),
            raised("ERR Lua redis lib command arguments must be strings or integers"));
}

TEST_F(Scripts, ErrorsSayWhere) {
  EXPECT_EQ(run("error('boom')"), raised("ERR user_script:1: boom"));
  EXPECT_EQ(run("\nlocal t\nt.x = 5"),
            raised("ERR user_script:3: attempt to index local 't' (a nil value)", 3));
  EXPECT_EQ(run("error({err = 'MY boom'})"), raised("MY boom"));
  EXPECT_EQ(run("error({})"), raised("ERR unknown error"));
  EXPECT_EQ(run("retur 5"),
            "-ERR Error compiling script (new function): user_script:1: '=' expected near "
            "'5'\r\n");
  EXPECT_EQ(interpreter->check("return 5"), "");
  EXPECT_EQ(interpreter->check("return ("),
            "ERR Error compiling script (new function): user_script:1: unexpected symbol near "
            "'<eof>'");
}

TEST_F(Scripts, LeaveNothingBehind) {
  const std::string refused = "Attempt to modify a readonly table";
  for (const char* text :
       {"x = 5", "KEYS = {}", "tostring = nil", "string.x = 5", "redis.call = 1", "_G.x = 5"}) {
    EXPECT_EQ(run(text), raised("ERR user_script:1: " + refused)) << text;
  }
  for (const char* text : {"rawset(_G, 'x', 5)", "rawset(string, 'x', 5)",
                           "table.insert(string, 5)", "setmetatable(_G, {})"}) {
    EXPECT_EQ(run(text), raised("ERR " + refused)) << text;
  }
  EXPECT_EQ(
      run("return x"),
      raised("ERR user_script:1: Script attempted to access nonexistent global variable 'x'"));
  EXPECT_EQ(run("return getmetatable('').__index"), raised("ERR user_script:1: attempt to index a "
                                                           "boolean value"));
}

TEST_F(Scripts, HaveTheGlobalsOfRedis) {
  EXPECT_EQ(
      run("local t = {} for k in pairs(_G) do t[#t + 1] = k end table.sort(t) "
          "return {ok = table.concat(t, ' ')}"),
      "+ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo "
      "getmetatable ipairs load loadstring math next pairs pcall rawequal rawget rawset redis "
      "select setmetatable string struct table tonumber tostring type unpack xpcall\r\n");
  EXPECT_EQ(run("return {rawget(_G, 'tostring') == tostring, next(redis) ~= nil, "
                "('x'):rep(3), redis.REDIS_VERSION}"),
            "*4\r\n:1\r\n:1\r\n$3\r\nxxx\r\n$6\r\n7.0.15\r\n");
}

TEST_F(Scripts, CompiledCodeIsRefused) {
  EXPECT_EQ(run("\x1bLua"),
            "-ERR Error compiling script (new function): user_script:1: compiled code is not "
            "accepted\r\n");
  EXPECT_EQ(run("return {loadstring(string.dump(function() return 1 end)) == nil}"),
            "*1\r\n:1\r\n");
  EXPECT_EQ(run("local code = string.dump(function() return 1 end) local given "
                "local f = load(function() if given then return end given = true return code end) "
                "return tostring(f)"),
            "$3\r\nnil\r\n");
  EXPECT_EQ(
      run("return loadstring('return 6')() + load(function() return nil end and "
          "coroutine.wrap(function() coroutine.yield('return 7') coroutine.yield(nil) end))()"),
      ":13\r\n");
}

TEST_F(Scripts, PauseWhereverTheyAre) {
  Options options;
  options.steps_per_turn = 10'000;
  remake(options);
  EXPECT_EQ(run("return 1"), ":1\r\n");
  EXPECT_EQ(turns, 1);
  const std::string loop = "for i = 1, 100000 do n = n + 1 end ";
  EXPECT_EQ(run("local n = 0 " + loop + "return n"), ":100000\r\n");
  EXPECT_GT(turns, 10);
  EXPECT_EQ(run("local n = 0 pcall(function() " + loop + " end) return n"), ":100000\r\n");
  EXPECT_GT(turns, 10);
  EXPECT_EQ(run("local n = 0 coroutine.wrap(function() " + loop + " end)() return n"),
            ":100000\r\n");
  EXPECT_GT(turns, 10);
  EXPECT_EQ(run("local n = 0 string.gsub('x', 'x', function() " + loop + " end) return n"),
            ":100000\r\n");
  EXPECT_GT(turns, 10);
  EXPECT_EQ(run("for i = 1, 1000 do redis.call('ECHO', 'x') end return 1"), ":1\r\n");
  EXPECT_GT(turns, 10);
  // Few calls, each of which is expensive.
  EXPECT_EQ(run("local t = {} for i = 1, 200 do t[i] = 'x' end "
                "for i = 1, 20 do redis.pcall('ECHO', unpack(t)) end return 1"),
            ":1\r\n");
  EXPECT_GT(turns, 10);
}

TEST_F(Scripts, SeveralCanBeInTheMiddle) {
  const std::string text = "local n = 0 for i = 1, 1000000 do n = n + 1 end return n";
  const port::ScriptProgram program{.text = text, .digest = "d", .keys = {}, .arguments = {}};
  const auto first = interpreter->begin(program, host);
  EXPECT_FALSE(first->advance());
  auto dropped = interpreter->begin(program, host);
  EXPECT_FALSE(dropped->advance());
  dropped.reset();
  EXPECT_EQ(run("return 5"), ":5\r\n");
  while (!first->advance()) {
  }
  EXPECT_EQ(first->take_answer(), ":1000000\r\n");
}

TEST_F(Scripts, AreBoundedInMemory) {
  Options options;
  options.memory_bytes_max = std::size_t{4} << 20U;
  options.answer_bytes_max = 1000;
  remake(options);
  EXPECT_EQ(run("local t = {} while true do t[#t + 1] = ('x'):rep(1000) .. #t end"),
            "-ERR the script needs more than 4 MiB of memory script: DIGEST\r\n");
  EXPECT_EQ(run("return ('x'):rep(1001)"), "-ERR the answer of the script is too large\r\n");
  EXPECT_EQ(run("local t = {1} for i = 1, 100 do t = {t, t} end return t"),
            "-ERR the answer of the script is too large\r\n");
  EXPECT_EQ(run("return ('x'):rep(100)"), "$100\r\n" + std::string(100, 'x') + "\r\n");
}

TEST_F(Scripts, CannotExhaustTheStack) {
  EXPECT_EQ(run("local t = {} t[1] = t return t").find("lua stack limit") != std::string::npos,
            true);
  const std::string failed = "*1\r\n:1\r\n";
  EXPECT_EQ(run("local function f() return 1 + f() end return {not pcall(f)}"), failed);
  EXPECT_EQ(run("local function f() return (string.gsub('x', 'x', f)) end return {not pcall(f)}"),
            failed);
  EXPECT_EQ(run("local function f() coroutine.wrap(f)() end return {not pcall(f)}"), failed);
  EXPECT_EQ(run("return {not pcall(string.find, ('a'):rep(9000), ('a?'):rep(9000))}"), failed);
  EXPECT_EQ(run("return {(string.find(('a'):rep(4000), ('a?'):rep(4000)))}"), failed);
  EXPECT_EQ(run("return {(string.find(('a'):rep(9000), ('a'):rep(9000)))}"), failed);
  EXPECT_EQ(run("return {not pcall(cjson.decode_max_depth, 100000)}"), failed);
  EXPECT_EQ(run("return {not pcall(cjson.decode, ('['):rep(100000))}"), failed);
  EXPECT_EQ(run("return {not pcall(cmsgpack.unpack, ('\\145'):rep(100000))}"), failed);
}

TEST_F(Scripts, CompiledOnesAreForgottenInTurn) {
  Options options;
  options.compiled_max = 2;
  remake(options);
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 5; ++i) {
      EXPECT_EQ(run("return " + std::to_string(i)), ":" + std::to_string(i) + "\r\n");
    }
  }
}

TEST_F(Scripts, LogPrintableLines) {
  std::vector<std::string> lines;
  Options options;
  options.log = [&lines](int level, base::ByteView line) {
    lines.push_back(std::to_string(level) + std::string(line));
  };
  remake(options);
  run("redis.log(redis.LOG_WARNING, 'a\\nb', 5)");
  EXPECT_EQ(lines, std::vector<std::string>{"3a?b 5"});
  EXPECT_EQ(run("redis.log(9, 'x')"), raised("ERR Invalid debug level."));
}

// Values that redis-server 7.0.15 gives.
TEST_F(Scripts, RandomNumbersAreThoseOfRedis) {
  EXPECT_EQ(run("return tostring(math.random())"), "$16\r\n0.39646477363839\r\n");
  EXPECT_EQ(run("math.randomseed(5) return {math.random(1000), math.random(1000)}"),
            "*2\r\n:525\r\n:273\r\n");
}

TEST_F(Scripts, PackMessages) {
  const auto hex = [this](const std::string& value) {
    return run("return {ok = (cmsgpack.pack(" + value +
               "):gsub('.', function(c) return ('%02x'):format(c:byte()) end))}");
  };
  EXPECT_EQ(hex("{1, 2, {a = 1.5}, 'xyz', true, -5}"), "+96010281a161ca3fc00000a378797ac3fb\r\n");
  EXPECT_EQ(hex("70000"), "+ce00011170\r\n");
  EXPECT_EQ(hex("-129"), "+d1ff7f\r\n");
  EXPECT_EQ(hex("2^40"), "+cf0000010000000000\r\n");
  EXPECT_EQ(hex("0.1"), "+cb3fb999999999999a\r\n");
  EXPECT_EQ(hex("{}"), "+90\r\n");
  EXPECT_EQ(
      run("local a, b = cmsgpack.unpack(cmsgpack.pack({x = {1, -70000, 0.1}}, ('y'):rep(300)))"
          " return {a.x[2], tostring(a.x[3]), #b}"),
      "*3\r\n:-70000\r\n$3\r\n0.1\r\n:300\r\n");
  EXPECT_EQ(run("return {cmsgpack.unpack_one(cmsgpack.pack(7, 8))}"), "*2\r\n:1\r\n:7\r\n");
  EXPECT_EQ(run("return cmsgpack.unpack('\\147\\1')"),
            raised("ERR user_script:1: Missing bytes in input."));
}

TEST_F(Scripts, PackStructures) {
  EXPECT_EQ(run("return {ok = (struct.pack('>I2i4sxd', 258, -5, 'abc', 1.5):gsub('.', "
                "function(c) return ('%02x'):format(c:byte()) end))}"),
            "+0102fffffffb61626300003ff8000000000000\r\n");
  EXPECT_EQ(run("return {struct.unpack('>I2i4s', struct.pack('>I2i4s', 258, -5, 'abc'))}"),
            "*4\r\n:258\r\n:-5\r\n$3\r\nabc\r\n:11\r\n");
  EXPECT_EQ(run("return {struct.unpack('Bc0', '\\3abcd')}"), "*2\r\n$3\r\nabc\r\n:5\r\n");
  EXPECT_EQ(run("return {not pcall(struct.size, 'c99999999999999999999')}"), "*1\r\n:1\r\n");
  EXPECT_EQ(run("return struct.size('!4 b i4')"), ":8\r\n");
  EXPECT_EQ(run("return {not pcall(struct.unpack, 'i4', 'abc')}"), "*1\r\n:1\r\n");
}

class Libraries : public Scripts {
 protected:
  std::string call(const std::string& text, const std::string& function) {
    const std::string digest = base::sha1_hex(text);
    const std::vector<base::ByteView> words = {"x", "y"};
    const port::ScriptProgram program{.text = text,
                                      .digest = digest,
                                      .function = function,
                                      .keys = std::span(words).first(1),
                                      .arguments = std::span(words).subspan(1)};
    const auto script = interpreter->begin(program, host);
    while (!script->advance()) {
    }
    return script->take_answer();
  }
  std::string refusal(const std::string& text) { return interpreter->inspect(text).error; }
};

TEST_F(Libraries, RegisterFunctions) {
  const std::string text =
      "local function both(keys, args) return keys[1] .. args[1] end\n"
      "redis.register_function('both', both)\n"
      "redis.register_function{function_name = 'read', callback = function() return "
      "redis.call('ECHO', 'z') end, flags = {'no-writes'}, description = 'reads'}\n"
      "redis.register_function('fail', function() return KEYS end)";
  const port::ScriptLibrary library = interpreter->inspect(text);
  EXPECT_EQ(library.error, "");
  ASSERT_EQ(library.functions.size(), 3U);
  EXPECT_EQ(library.functions[0].name, "both");
  EXPECT_EQ(library.functions[1].description, "reads");
  EXPECT_EQ(library.functions[1].flags, std::vector<std::string>{"no-writes"});
  EXPECT_EQ(call(text, "both"), "$2\r\nxy\r\n");
  EXPECT_EQ(call(text, "both"), "$2\r\nxy\r\n");
  EXPECT_EQ(call(text, "read"), "$1\r\nz\r\n");
  EXPECT_EQ(call(text, "none"), "-ERR Function not found\r\n");
  EXPECT_EQ(call(text, "fail"),
            "-ERR user_function:4: Script attempted to access nonexistent global variable 'KEYS' "
            "script: fail, on @user_function:4.\r\n");
  EXPECT_EQ(run("return redis.register_function"), "$-1\r\n");
}

TEST_F(Libraries, MistakesAreNamed) {
  const std::string registering = "ERR Error registering functions: ERR ";
  EXPECT_EQ(refusal("return 1"), "ERR No functions registered");
  EXPECT_EQ(refusal("retur 1"),
            "ERR Error compiling function: user_function:1: '=' expected near '1'");
  EXPECT_TRUE(refusal("redis.register_function('a-b', function() end)")
                  .starts_with(registering + "Library names can only"));
  EXPECT_TRUE(refusal("redis.register_function('a')")
                  .starts_with(registering + "calling redis.register_function with a single"));
  EXPECT_EQ(refusal("redis.register_function{callback = function() end}"),
            registering + "redis.register_function must get a function name argument");
  EXPECT_EQ(refusal("redis.register_function{function_name = 'a', callback = function() end, "
                    "flags = {'x'}}"),
            registering + "unknown flag given");
  EXPECT_EQ(refusal("redis.call('ECHO', 'x')"),
            registering + "a library can call commands from its functions only");
  EXPECT_EQ(refusal("while true do end"),
            "ERR FUNCTION LOAD timeout: the library takes too long to be loaded");
  EXPECT_EQ(refusal("redis.register_function('a', function() end)"), "");
}

}  // namespace
}  // namespace ostraka::script
