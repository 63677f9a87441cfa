#include "platform/lua/internal/pattern.h"

#include "base/assert.h"

#include <cctype>
#include <cstring>

namespace ostraka::script {
namespace {

constexpr std::uint32_t kStepsPerReport = 1000;
// The maximum backtracking depth, chosen to fit the fiber's stack.
constexpr int kDepthMax = 5000;

int byte(char c) { return static_cast<unsigned char>(c); }

// Character classes such as %a. Any other character matches itself.
bool is_in_class(char c, char name) {
  bool found = false;
  switch (std::tolower(byte(name))) {
    case 'a':
      found = std::isalpha(byte(c)) != 0;
      break;
    case 'c':
      found = std::iscntrl(byte(c)) != 0;
      break;
    case 'd':
      found = std::isdigit(byte(c)) != 0;
      break;
    case 'l':
      found = std::islower(byte(c)) != 0;
      break;
    case 'p':
      found = std::ispunct(byte(c)) != 0;
      break;
    case 's':
      found = std::isspace(byte(c)) != 0;
      break;
    case 'u':
      found = std::isupper(byte(c)) != 0;
      break;
    case 'w':
      found = std::isalnum(byte(c)) != 0;
      break;
    case 'x':
      found = std::isxdigit(byte(c)) != 0;
      break;
    case 'z':
      found = c == '\0';
      break;
    default:
      return name == c;
  }
  return found != (std::isupper(byte(name)) != 0);
}

// `set` is at the '[', `last` at its ']'.
bool is_in_set(char c, const char* set, const char* last) {
  const bool wanted = set[1] != '^';
  const char* at = set + (wanted ? 1 : 2);
  while (at < last) {
    if (*at == '%') {
      if (is_in_class(c, at[1])) {
        return wanted;
      }
      at += 2;
    } else if (at[1] == '-' && at + 2 < last) {
      if (byte(at[0]) <= byte(c) && byte(c) <= byte(at[2])) {
        return wanted;
      }
      at += 3;
    } else {
      if (*at == c) {
        return wanted;
      }
      ++at;
    }
  }
  return !wanted;
}

}  // namespace

Pattern::Pattern(lua_State* lua, base::ByteView subject, const char* pattern, OnSteps on_steps)
    : lua_(lua),
      begin_(subject.data()),
      end_(subject.data() + subject.size()),
      pattern_(pattern),
      on_steps_(on_steps) {}

const char* Pattern::match(const char* at) {
  OSTRAKA_ASSERT(at != nullptr && at <= end_, "the position is inside the subject string");
  captured_ = 0;
  depth_ = 0;
  return match(at, pattern_);
}

void Pattern::count() {
  if (++steps_ == kStepsPerReport) {
    steps_ = 0;
    on_steps_(lua_, kStepsPerReport);
  }
}

const char* Pattern::match(const char* at, const char* item) {
  if (++depth_ > kDepthMax) {
    luaL_error(lua_, "pattern too complex");
  }
  const char* const end = match_items(at, item);
  --depth_;
  return end;
}

const char* Pattern::match_items(const char* at, const char* item) {
  while (*item != '\0') {
    count();
    if (*item == '(') {
      return item[1] == ')' ? open_capture(at, item + 2, kPosition)
                            : open_capture(at, item + 1, kOpen);
    }
    if (*item == ')') {
      return close_capture(at, item + 1);
    }
    if (*item == '$' && item[1] == '\0') {
      return at == end_ ? at : nullptr;
    }
    if (*item == '%' && match_special(at, item)) {
      if (at == nullptr) {
        return nullptr;
      }
      continue;
    }
    const char* const behind = end_of_class(item);
    const bool fits = is_one(at, item, behind);
    switch (*behind) {
      case '?':
        if (fits) {
          if (const char* const end = match(at + 1, behind + 1); end != nullptr) {
            return end;
          }
        }
        item = behind + 1;
        break;
      case '*':
        return match_greedy(at, item, behind);
      case '+':
        return fits ? match_greedy(at + 1, item, behind) : nullptr;
      case '-':
        return match_lazy(at, item, behind);
      default:
        if (!fits) {
          return nullptr;
        }
        ++at;
        item = behind;
    }
  }
  return at;
}

bool Pattern::match_special(const char*& at, const char*& item) {
  const char kind = item[1];
  if (kind == 'b') {
    at = match_balanced(at, item + 2);
    item += 4;
    return true;
  }
  if (kind == 'f') {
    item += 2;
    if (*item != '[') {
      luaL_error(lua_, "missing '[' after '%%f' in pattern");
    }
    const char* const behind = end_of_class(item);
    const char before = at == begin_ ? '\0' : at[-1];
    const bool fits = !is_in_set(before, item, behind - 1) && is_in_set(*at, item, behind - 1);
    at = fits ? at : nullptr;
    item = behind;
    return true;
  }
  if (std::isdigit(byte(kind)) != 0) {
    at = match_again(at, kind);
    item += 2;
    return true;
  }
  return false;
}

// %bxy
const char* Pattern::match_balanced(const char* at, const char* item) {
  if (item[0] == '\0' || item[1] == '\0') {
    luaL_error(lua_, "unbalanced pattern");
  }
  if (at == end_ || *at != item[0]) {
    return nullptr;
  }
  std::size_t open = 1;
  while (++at < end_) {
    count();
    if (*at == item[1]) {
      if (--open == 0) {
        return at + 1;
      }
    } else if (*at == item[0]) {
      ++open;
    }
  }
  return nullptr;
}

// A back reference, such as %1.
const char* Pattern::match_again(const char* at, char index) {
  const int number = index - '1';
  if (number < 0 || number >= captured_ ||
      captures_[static_cast<std::size_t>(number)].size == kOpen) {
    luaL_error(lua_, "invalid capture index");
  }
  const Capture& capture = captures_[static_cast<std::size_t>(number)];
  const bool fits = capture.size >= 0 && end_ - at >= capture.size &&
                    std::memcmp(capture.begin, at, static_cast<std::size_t>(capture.size)) == 0;
  return fits ? at + capture.size : nullptr;
}

const char* Pattern::open_capture(const char* at, const char* item, std::ptrdiff_t kind) {
  if (static_cast<std::size_t>(captured_) == captures_.size()) {
    luaL_error(lua_, "too many captures");
  }
  captures_[static_cast<std::size_t>(captured_)] = {.begin = at, .size = kind};
  ++captured_;
  const char* const end = match(at, item);
  if (end == nullptr) {
    --captured_;
  }
  return end;
}

const char* Pattern::close_capture(const char* at, const char* item) {
  int last = captured_ - 1;
  while (last >= 0 && captures_[static_cast<std::size_t>(last)].size != kOpen) {
    --last;
  }
  if (last < 0) {
    luaL_error(lua_, "invalid pattern capture");
  }
  Capture& capture = captures_[static_cast<std::size_t>(last)];
  capture.size = at - capture.begin;
  const char* const end = match(at, item);
  if (end == nullptr) {
    capture.size = kOpen;
  }
  return end;
}

const char* Pattern::match_greedy(const char* at, const char* item, const char* behind) {
  std::ptrdiff_t taken = 0;
  while (is_one(at + taken, item, behind)) {
    count();
    ++taken;
  }
  for (; taken >= 0; --taken) {
    if (const char* const end = match(at + taken, behind + 1); end != nullptr) {
      return end;
    }
  }
  return nullptr;
}

const char* Pattern::match_lazy(const char* at, const char* item, const char* behind) {
  while (true) {
    if (const char* const end = match(at, behind + 1); end != nullptr) {
      return end;
    }
    if (!is_one(at, item, behind)) {
      return nullptr;
    }
    ++at;
  }
}

const char* Pattern::end_of_class(const char* item) const {
  if (*item == '%') {
    if (item[1] == '\0') {
      luaL_error(lua_, "malformed pattern (ends with '%%')");
    }
    return item + 2;
  }
  if (*item != '[') {
    return item + 1;
  }
  const char* at = item + (item[1] == '^' ? 2 : 1);
  do {  // a ']' that comes first is a character of the set
    if (*at == '\0') {
      luaL_error(lua_, "malformed pattern (missing ']')");
    }
    at += *at == '%' && at[1] != '\0' ? 2 : 1;
  } while (*at != ']');
  return at + 1;
}

bool Pattern::is_one(const char* at, const char* item, const char* behind) const {
  if (at >= end_) {
    return false;
  }
  switch (*item) {
    case '.':
      return true;
    case '%':
      return is_in_class(*at, item[1]);
    case '[':
      return is_in_set(*at, item, behind - 1);
    default:
      return *item == *at;
  }
}

void Pattern::push_capture(int index, const char* begin, const char* end) {
  if (index >= captured_) {
    if (index != 0) {
      luaL_error(lua_, "invalid capture index");
    }
    lua_pushlstring(lua_, begin, static_cast<std::size_t>(end - begin));
    return;
  }
  const Capture& capture = captures_[static_cast<std::size_t>(index)];
  if (capture.size == kOpen) {
    luaL_error(lua_, "unfinished capture");
  }
  if (capture.size == kPosition) {
    lua_pushinteger(lua_, capture.begin - begin_ + 1);
  } else {
    lua_pushlstring(lua_, capture.begin, static_cast<std::size_t>(capture.size));
  }
}

int Pattern::push_captures(const char* begin, const char* end, bool whole_if_none) {
  const int count = captured_ == 0 && whole_if_none ? 1 : captured_;
  luaL_checkstack(lua_, count, "too many captures");
  for (int i = 0; i < count; ++i) {
    push_capture(i, begin, end);
  }
  return count;
}

}  // namespace ostraka::script
