// The guards around Lua and its libraries reject or handle input that is out of range.
#include "base/digest/sha1.h"
#include "platform/lua/lua_interpreter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace ostraka::script {
namespace {

using ::testing::HasSubstr;

class NoCommands final : public port::ScriptHost {
 public:
  void call(std::span<const base::ByteView> /*words*/, port::ReplyForm /*form*/,
            std::string& reply) override {
    reply += "-ERR no commands\r\n";
  }
  bool may_call(std::span<const base::ByteView> /*words*/) override { return false; }
  bool knows(std::span<const base::ByteView> /*words*/) override { return false; }
};

class Guards : public ::testing::Test {
 protected:
  std::string answer_of(const std::string& text, const std::string& function = {}) {
    const std::string digest = base::sha1_hex(text);
    const port::ScriptProgram call{
        .text = text, .digest = digest, .function = function, .keys = {}, .arguments = {}};
    const auto script = interpreter_->begin(call, host_);
    while (!script->advance()) {
    }
    return script->take_answer();
  }
  std::string text_of(const std::string& expression) {
    return answer_of("return {ok = tostring(" + expression + ")}");
  }

 private:
  NoCommands host_;
  std::unique_ptr<port::Interpreter> interpreter_ =
      make_lua_interpreter({.memory_bytes_max = std::size_t{1} << 20});
};

constexpr const char* kTooLarge = "the value is too large to be encoded";

TEST_F(Guards, UnpackRefusesARangeThatIsTooWide) {
  for (const char* range : {"1, 1e6", "0, 2^31 - 1", "-2^31, 2^31 - 1", "-2^31, 0"}) {
    EXPECT_THAT(answer_of(std::string("return unpack({}, ") + range + ")"),
                HasSubstr("too many results to unpack"))
        << range;
  }
}

TEST_F(Guards, UnpackReturnsTheRange) {
  EXPECT_EQ(text_of("table.concat({unpack({1, 2, 3})})"), "+123\r\n");
  EXPECT_EQ(text_of("table.concat({unpack({1, 2, 3}, 2)})"), "+23\r\n");
  EXPECT_EQ(text_of("table.concat({unpack({1, 2, 3}, nil, 2)})"), "+12\r\n");
  EXPECT_EQ(text_of("select('#', unpack({1}, 5, 4))"), "+0\r\n");
  EXPECT_EQ(text_of("select('#', unpack({}, 1, 7000))"), "+7000\r\n");
  EXPECT_EQ(text_of("unpack({[2^31 - 1] = 'last'}, 2^31 - 1, 2^31 - 1)"), "+last\r\n");
}

TEST_F(Guards, TohexWritesAtMostEightDigits) {
  EXPECT_EQ(text_of("bit.tohex(255)"), "+000000ff\r\n");
  EXPECT_EQ(text_of("bit.tohex(255, 4)"), "+00ff\r\n");
  EXPECT_EQ(text_of("bit.tohex(255, '-2')"), "+FF\r\n");
  EXPECT_EQ(text_of("bit.tohex(255, 100)"), "+000000ff\r\n");
  for (const char* width : {"-2^31", "2^31", "2^32 + 2^31", "'-2147483648'"}) {
    EXPECT_EQ(text_of(std::string("bit.tohex(255, ") + width + ")"), "+000000FF\r\n") << width;
  }
}

TEST_F(Guards, JsonSizeIncludesKeys) {
  EXPECT_THAT(answer_of("local one, all = {[('k'):rep(10000)] = 1}, {} "
                        "for i = 1, 200 do all[i] = one end return cjson.encode(all)"),
              HasSubstr(kTooLarge));
}

TEST_F(Guards, JsonSizeIncludesTheHolesOfSparseArrays) {
  for (const char* settings : {"false, 0", "true, 2, 1e6", "true, 1e6, 10"}) {
    EXPECT_THAT(answer_of(std::string("cjson.encode_sparse_array(") + settings +
                          ") return cjson.encode({[1e6] = 1})"),
                HasSubstr(kTooLarge))
        << settings;
  }
}

TEST_F(Guards, JsonOfLargeIndexesThatNeedNoHolesIsUnchanged) {
  EXPECT_EQ(text_of("cjson.encode({[3] = 1})"), "+[null,null,1]\r\n");
  EXPECT_THAT(text_of("cjson.encode({[1e9] = 1})"), HasSubstr("excessively sparse array"));
  EXPECT_EQ(text_of("#cjson.encode({[1e9] = 1, a = 2})"), "+22\r\n");
  EXPECT_EQ(answer_of("cjson.encode_sparse_array(true) return {ok = cjson.encode({[1e9] = 1})}"),
            "+{\"1000000000\":1}\r\n");
}

TEST_F(Guards, JsonDepthIsCheckedBeforeItIsTruncated) {
  for (const char* setting : {"encode_max_depth", "decode_max_depth"}) {
    EXPECT_THAT(answer_of(std::string("return cjson.") + setting + "(5000 - 2^32)"),
                HasSubstr("expected a depth of up to 1000"));
  }
}

TEST_F(Guards, NoStringOutgrowsTheMemoryLimitOverSeveralCalls) {
  const std::string library =
      "local kept = {} "
      "redis.register_function('keep', function() "
      "  kept[#kept + 1] = ('x'):rep(100000) .. #kept return 1 end) "
      "redis.register_function('join', function() "
      "  kept = nil collectgarbage() local part = ('y'):rep(400000) "
      "  return #(part .. part .. part) end)";
  for (int call = 0; call < 80; ++call) {
    ASSERT_EQ(answer_of(library, "keep"), ":1\r\n");
  }
  EXPECT_THAT(answer_of(library, "join"), HasSubstr("needs more than 1 MiB of memory"));
}

TEST_F(Guards, TheReaderOfLoadRunsBeforeTheParserStarts) {
  // A parser that read piece by piece would stop at the first piece, which is a syntax error.
  EXPECT_EQ(answer_of("local calls = 0 "
                      "load(function() calls = calls + 1 return calls < 5 and ') ' or nil end) "
                      "return calls"),
            ":5\r\n");
}

TEST_F(Guards, FinalizersAndForeignEnvironmentsAreOutOfReach) {
  for (const char* name : {"newproxy", "getfenv", "setfenv", "debug", "package", "require"}) {
    EXPECT_THAT(text_of(name), HasSubstr("nonexistent global variable")) << name;
  }
  EXPECT_THAT(text_of("setmetatable(1, {})"), HasSubstr("table expected"));
  EXPECT_EQ(text_of("getmetatable('')"), "+false\r\n");
}

}  // namespace
}  // namespace ostraka::script
