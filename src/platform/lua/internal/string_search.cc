// string.find, match, gmatch and gsub as in Lua 5.1, with a matcher that can pause (pattern.h).
#include "platform/lua/internal/machine.h"
#include "platform/lua/internal/pattern.h"
#include "platform/lua/internal/sandbox.h"

#include <algorithm>
#include <cctype>
#include <cstring>

namespace ostraka::script {
namespace {

void spend(lua_State* lua, std::uint32_t steps) { Machine::of(lua).spend(steps); }

base::ByteView text_at(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const text = luaL_checklstring(lua, index, &size);
  return {text, size};
}

// The start offset of a search, from a 1-based or negative index.
std::size_t start_of(lua_State* lua, std::size_t size) {
  lua_Integer start = luaL_optinteger(lua, 3, 1);
  start += start < 0 ? static_cast<lua_Integer>(size) + 1 : 0;
  return std::min(start < 1 ? 0 : static_cast<std::size_t>(start) - 1, size);
}

int search(lua_State* lua, bool finds) {
  const base::ByteView text = text_at(lua, 1);
  const base::ByteView pattern = text_at(lua, 2);
  const std::size_t start = start_of(lua, text.size());
  if (finds &&
      (lua_toboolean(lua, 4) != 0 || std::strpbrk(pattern.data(), "^$*+?.([%-") == nullptr)) {
    const std::size_t at = text.find(pattern, start);
    if (at == base::ByteView::npos) {
      lua_pushnil(lua);
      return 1;
    }
    lua_pushinteger(lua, static_cast<lua_Integer>(at) + 1);
    lua_pushinteger(lua, static_cast<lua_Integer>(at + pattern.size()));
    return 2;
  }
  const bool is_anchored = pattern.starts_with('^');
  Pattern matcher(lua, text, pattern.data() + (is_anchored ? 1 : 0), spend);
  const char* const last = text.data() + text.size();
  for (const char* at = text.data() + start; at <= last; ++at) {
    if (const char* const end = matcher.match(at); end != nullptr) {
      if (!finds) {
        return matcher.push_captures(at, end);
      }
      lua_pushinteger(lua, at - text.data() + 1);
      lua_pushinteger(lua, end - text.data());
      return matcher.push_captures(at, end, false) + 2;
    }
    if (is_anchored) {
      break;
    }
  }
  lua_pushnil(lua);
  return 1;
}

int string_find(lua_State* lua) { return search(lua, true); }
int string_match(lua_State* lua) { return search(lua, false); }

// Upvalues: text, pattern, next offset.
int next_match(lua_State* lua) {
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, lua_upvalueindex(1), &size);
  Pattern matcher(lua, {text, size}, lua_tostring(lua, lua_upvalueindex(2)), spend);
  for (const char* at = text + lua_tointeger(lua, lua_upvalueindex(3)); at <= text + size; ++at) {
    if (const char* const end = matcher.match(at); end != nullptr) {
      lua_pushinteger(lua, end - text + (end == at ? 1 : 0));
      lua_replace(lua, lua_upvalueindex(3));
      return matcher.push_captures(at, end);
    }
  }
  return 0;
}

int string_gmatch(lua_State* lua) {
  luaL_checkstring(lua, 1);
  luaL_checkstring(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

// The replacement for a match: text with %0 to %9, a table field or a function's result.
class Replacement {
 public:
  Replacement(lua_State* lua, Pattern& pattern) : lua_(lua), pattern_(pattern) {}

  void add(luaL_Buffer& out, const char* begin, const char* end) {
    if (lua_isstring(lua_, 3) != 0) {
      add_text(out, begin, end);
      return;
    }
    if (lua_istable(lua_, 3)) {
      pattern_.push_capture(0, begin, end);
      lua_gettable(lua_, 3);
    } else {
      lua_pushvalue(lua_, 3);
      lua_call(lua_, pattern_.push_captures(begin, end), 1);
    }
    if (lua_toboolean(lua_, -1) == 0) {
      lua_pop(lua_, 1);
      lua_pushlstring(lua_, begin, static_cast<std::size_t>(end - begin));
    } else if (lua_isstring(lua_, -1) == 0) {
      luaL_error(lua_, "invalid replacement value (a %s)", luaL_typename(lua_, -1));
    }
    luaL_addvalue(&out);
  }

 private:
  void add_text(luaL_Buffer& out, const char* begin, const char* end) {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua_, 3, &size);
    for (std::size_t i = 0; i < size; ++i) {
      if (text[i] != '%') {
        luaL_addchar(&out, text[i]);
        continue;
      }
      const char next = text[++i];
      if (std::isdigit(static_cast<unsigned char>(next)) == 0) {
        luaL_addchar(&out, next);
      } else if (next == '0') {
        luaL_addlstring(&out, begin, static_cast<std::size_t>(end - begin));
      } else {
        pattern_.push_capture(next - '1', begin, end);
        luaL_addvalue(&out);
      }
    }
  }

  lua_State* lua_;
  Pattern& pattern_;
};

int string_gsub(lua_State* lua) {
  const base::ByteView text = text_at(lua, 1);
  const base::ByteView pattern = text_at(lua, 2);
  const int kind = lua_type(lua, 3);
  const lua_Integer most = luaL_optinteger(lua, 4, static_cast<lua_Integer>(text.size()) + 1);
  luaL_argcheck(
      lua,
      kind == LUA_TNUMBER || kind == LUA_TSTRING || kind == LUA_TFUNCTION || kind == LUA_TTABLE, 3,
      "string/function/table expected");
  const bool is_anchored = pattern.starts_with('^');
  Pattern matcher(lua, text, pattern.data() + (is_anchored ? 1 : 0), spend);
  Replacement replacement(lua, matcher);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  const char* at = text.data();
  const char* const last = at + text.size();
  lua_Integer count = 0;
  while (count < most) {
    const char* const end = matcher.match(at);
    if (end != nullptr) {
      ++count;
      replacement.add(out, at, end);
    }
    if (end != nullptr && end > at) {
      at = end;
    } else if (at < last) {
      luaL_addchar(&out, *at++);
    } else {
      break;
    }
    if (is_anchored) {
      break;
    }
  }
  luaL_addlstring(&out, at, static_cast<std::size_t>(last - at));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void replace_searches(lua_State* lua) {
  const luaL_Reg functions[] = {{"find", string_find},
                                {"match", string_match},
                                {"gmatch", string_gmatch},
                                {"gfind", string_gmatch},
                                {"gsub", string_gsub}};
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

}  // namespace ostraka::script
