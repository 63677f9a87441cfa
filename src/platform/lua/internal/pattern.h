// Lua 5.1 pattern matching (reference manual, 5.4.1) with counted steps. A pattern that backtracks
// heavily pauses the script, whereas Lua's own matcher would block the node.
//
// Threads: none. Pattern errors are raised as Lua errors.
#pragma once

#include "base/bytes.h"

#include <lua.hpp>

#include <array>
#include <cstddef>
#include <cstdint>

namespace ostraka::script {

class Pattern {
 public:
  // Views must be followed by a zero byte, as Lua strings are; a pattern ends at its first zero
  // byte. `on_steps` receives the number of steps taken, and no destructor is pending during that
  // call.
  using OnSteps = void (*)(lua_State* lua, std::uint32_t steps);
  Pattern(lua_State* lua, base::ByteView subject, const char* pattern, OnSteps on_steps);

  // Returns the end of a match that starts at `at`, or null if there is none.
  [[nodiscard]] const char* match(const char* at);
  // Pushes the captures of the last match, or the whole match if there are none. Returns the count.
  int push_captures(const char* begin, const char* end, bool whole_if_none = true);
  // Pushes one capture; the first has index 0.
  void push_capture(int index, const char* begin, const char* end);

 private:
  static constexpr std::ptrdiff_t kOpen = -1;
  static constexpr std::ptrdiff_t kPosition = -2;
  struct Capture {
    const char* begin;
    std::ptrdiff_t size;  // or one of the constants above
  };

  void count();
  const char* match(const char* at, const char* item);
  const char* match_items(const char* at, const char* item);
  // Matches a '%' item that is not a character class. Returns false for a character class.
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
