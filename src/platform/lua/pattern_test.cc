// Compares the pattern matcher with Lua's own library.
#include "platform/lua/internal/pattern.h"

#include "base/prng.h"
#include "platform/lua/lua_interpreter.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::script {
namespace {

class NoCommands final : public port::ScriptHost {
 public:
  void call(std::span<const base::ByteView> /*words*/, port::ReplyForm /*form*/,
            std::string& reply) override {
    reply += "-ERR none\r\n";
  }
  bool may_call(std::span<const base::ByteView> /*words*/) override { return true; }
  bool knows(std::span<const base::ByteView> /*words*/) override { return false; }
};

// Runs the same call in a stock Lua state.
class Reference {
 public:
  Reference() { luaL_openlibs(lua_); }
  ~Reference() { lua_close(lua_); }
  Reference(const Reference&) = delete;
  Reference& operator=(const Reference&) = delete;

  std::string run(const std::string& text) {
    lua_settop(lua_, 0);
    if (luaL_loadbuffer(lua_, text.data(), text.size(), "@user_script") != 0 ||
        lua_pcall(lua_, 0, 1, 0) != 0) {
      return "failed";
    }
    std::size_t size = 0;
    const char* const result = lua_tolstring(lua_, -1, &size);
    return {result, size};
  }

 private:
  lua_State* lua_ = luaL_newstate();
};

std::string random_text(base::Prng& prng, std::initializer_list<const char*> pieces,
                        std::uint64_t length_max) {
  std::string text;
  for (std::uint64_t left = prng.below(length_max + 1); left > 0; --left) {
    text += pieces.begin()[prng.below(pieces.size())];
  }
  return text;
}

// Code that formats all results of a call, or its error message, as one text.
std::string call_of(const std::string& function, const std::string& text,
                    const std::string& pattern, const std::string& more) {
  return "local function show(ok, ...) local t = {tostring(ok)} for i = 1, select('#', ...) do "
         "t[#t + 1] = tostring((select(i, ...))) end return table.concat(t, '|') end\n"
         "if '" +
         function +
         "' == 'gmatch' then local t = {} local ok, why = pcall(function() "
         "for a, b in string.gmatch([==[" +
         text + "]==], [==[" + pattern +
         "]==]) do "
         "t[#t + 1] = show(a, b) end end) return show(ok, why, unpack(t)) end\n"
         "return show(pcall(string." +
         function + ", [==[" + text + "]==], [==[" + pattern + "]==]" + more + "))";
}

TEST(Patterns, AreThoseOfLua) {
  base::Prng prng(7);
  Reference reference;
  NoCommands host;
  const auto interpreter = make_lua_interpreter();
  int matched = 0;
  for (int i = 0; i < 20'000; ++i) {
    const std::string text = random_text(prng, {"a", "b", "c", "(", ")", "1", " ", "A", "x"}, 12);
    const std::string pattern = random_text(
        prng, {"a", "b", ".", "%a", "%d", "%s", "%A", "[ab]", "[^a]",   "[a-c]", "(", ")", "()",
               "*", "+", "-", "?",  "^",  "$",  "%1", "%b()", "%f[%a]", "[",     "]", "%", "[]]"},
        6);
    const std::pair<const char*, const char*> calls[] = {{"find", ""},
                                                         {"find", ", -3"},
                                                         {"match", ", 2"},
                                                         {"gmatch", ""},
                                                         {"gsub", ", '<%0%1>'"},
                                                         {"gsub", ", {a = 'z'}, 2"},
                                                         {"gsub", ", function(a, b) return b end"}};
    const auto& [function, more] = calls[prng.below(std::size(calls))];
    const std::string call = call_of(function, text, pattern, more);
    const std::string digest = std::to_string(i);
    const port::ScriptProgram program{.text = call, .digest = digest, .keys = {}, .arguments = {}};
    const auto script = interpreter->begin(program, host);
    while (!script->advance()) {
    }
    const std::string expected = reference.run(call);
    ASSERT_EQ(script->take_answer(),
              "$" + std::to_string(expected.size()) + "\r\n" + expected + "\r\n")
        << call;
    matched += expected.starts_with("true|") && !expected.starts_with("true|nil") ? 1 : 0;
  }
  EXPECT_GT(matched, 5000);
}

TEST(Patterns, ThatTryVeryManyWaysPause) {
  NoCommands host;
  const auto interpreter = make_lua_interpreter();
  const std::string text =
      "return string.find(('a'):rep(60), ('a?'):rep(60) .. ('a'):rep(60) .. 'b')";
  const port::ScriptProgram program{.text = text, .digest = "d", .keys = {}, .arguments = {}};
  const auto script = interpreter->begin(program, host);
  for (int turn = 0; turn < 20; ++turn) {
    ASSERT_FALSE(script->advance());
  }
}

}  // namespace
}  // namespace ostraka::script
