// Patterns of Lua 5.1 (reference manual, 5.4.1), matched in steps that are counted: one that tries
// very many ways lets the script pause, where the functions of Lua's library would hold up the
// node.
//
// Threads: none. Errors of patterns are errors of Lua.
#pragma once

#include "base/bytes.h"

#include <lua.hpp>

#include <array>
#include <cstddef>
#include <cstdint>

namespace ostraka::script {

class Pattern {
 public:
  // Views end with a zero byte behind them, as strings of Lua do; the pattern ends at its first
  // one. `on_steps` is told that many steps were made; nothing here needs a destructor meanwhile.
  using OnSteps = void (*)(lua_State* lua, std::uint32_t steps);
  Pattern(lua_State* lua, base::ByteView subject, const char* pattern, OnSteps on_steps);

  // Where a match that begins at `at` ends; null: there is none.
  [[nodiscard]] const char* match(const char* at);
  // Pushes the captures of the last match, or all of it when there are none; returns how many.
  int push_captures(const char* begin, const char* end, bool whole_if_none = true);
  // Pushes one of them; 0 is the first one.
  void push_capture(int index, const char* begin, const char* end);

 private:
  static constexpr std::ptrdiff_t kOpen = -1;
  static constexpr std::ptrdiff_t kPosition = -2;
  struct Capture {
    const char* begin;
    std::ptrdiff_t size;  // or one of the above
  };

  void count();
  const char* match(const char* at, const char* item);
  const char* match_items(const char* at, const char* item);
  // An item that starts with '%' and is no class. False: it is one.
  [[nodiscard]] bool match_special(const char*& at, const char*& item);
  [[nodiscard]] const char* match_balanced(const char* at, const char* item);
  [[nodiscard]] const char* match_again(const char* at, char index);
  const char* open_capture(const char* at, const char* item, std::ptrdiff_t kind);
  const char* close_capture(const char* at, const char* item);
  const char* match_greedy(const char* at, const char* item, const char* behind);
  const char* match_lazy(const char* at, const char* item, const char* behind);
  [[nodiscard]] const char* end_of_class(const char* item) const;
  [[nodiscard]] bool is_one(const char* at, const char* item, const char* behind) const;

  lua_State* lua_;
  const char* begin_;
  const char* end_;
  const char* pattern_;
  OnSteps on_steps_;
  std::uint32_t steps_ = 0;
  int depth_ = 0;
  int captured_ = 0;
  std::array<Capture, 32> captures_;
};

}  // namespace ostraka::script
