// Long strings are interned by all their bytes, and stay correct under garbage collection.
#include "platform/lua/internal/string_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::script {
namespace {

class StringTable : public ::testing::Test {
 protected:
  void push(const std::string& text) { lua_pushlstring(lua, text.data(), text.size()); }
  static std::string numbered(int number) { return std::string(60, 'x') + std::to_string(number); }

  std::unique_ptr<lua_State, void (*)(lua_State*)> state{luaL_newstate(), &lua_close};
  lua_State* lua = state.get();
};

TEST_F(StringTable, EveryByteChangesTheHash) {
  for (const std::size_t size : {32U, 33U, 100U, 1000U}) {
    std::set<std::uint32_t> hashes;
    for (std::size_t position = 0; position < size; ++position) {
      std::string text(size, 'x');
      text[position] = 'y';
      push(text);
      hashes.insert(interned_hash(lua, -1));
      lua_pop(lua, 1);
    }
    EXPECT_EQ(hashes.size(), size);
  }
}

// Interning compares a new string with all of its hash chain, so short chains mean linear time.
TEST_F(StringTable, SimilarDocumentsDoNotShareAHashChain) {
  constexpr int kDocuments = 30'000;
  constexpr std::uint32_t kChains = 1U << 15;
  std::vector<int> lengths(kChains);
  for (int id = 0; id < kDocuments; ++id) {
    push(R"({"id":)" + std::to_string(100'000 + id) + R"(,"text":")" + std::string(500, 'x') +
         "\"}");
    ++lengths[interned_hash(lua, -1) % kChains];
    lua_pop(lua, 1);
  }
  EXPECT_LE(std::ranges::max(lengths), 16);
}

TEST_F(StringTable, EqualStringsAreOneObjectHoweverTheyAreMade) {
  const std::string half(40, 'h');
  push(half + half);
  push(half);
  push(half);
  lua_concat(lua, 2);
  EXPECT_NE(lua_rawequal(lua, 1, 2), 0);
  ASSERT_EQ(luaL_dostring(lua, ("return '" + half + half + "'").c_str()), 0);
  EXPECT_NE(lua_rawequal(lua, 1, 3), 0);
}

// Small steps of the collector leave it in every phase, including the middle of the sweep.
TEST_F(StringTable, GarbageThatIsUsedAgainSurvivesTheSweep) {
  constexpr int kStrings = 2000;
  lua_gc(lua, LUA_GCSETSTEPMUL, 100);
  for (int steps = 0; steps < 40; ++steps) {
    lua_settop(lua, 0);
    lua_gc(lua, LUA_GCCOLLECT, 0);
    lua_gc(lua, LUA_GCSTOP, 0);
    lua_createtable(lua, kStrings, 0);
    for (int i = 1; i <= kStrings; ++i) {
      push(numbered(i));
      lua_pop(lua, 1);
    }
    for (int step = 0; step < steps; ++step) {
      lua_gc(lua, LUA_GCSTEP, 0);
    }
    lua_gc(lua, LUA_GCSTOP, 0);
    for (int i = 1; i <= kStrings; ++i) {
      push(numbered(i));
      lua_rawseti(lua, 1, i);
    }
    lua_gc(lua, LUA_GCCOLLECT, 0);
    for (int i = kStrings; i >= 1; --i) {
      push(numbered(i));
      lua_rawgeti(lua, 1, i);
      ASSERT_NE(lua_rawequal(lua, -1, -2), 0) << "string " << i << " after " << steps << " steps";
      lua_pop(lua, 2);
    }
  }
}

}  // namespace
}  // namespace ostraka::script
