// Guards around lua-cjson. The library allocates outside the script's memory limit and counts its
// buffer in an int (CVE-2022-24834), so the size of the output is bounded before it runs.
#include "platform/lua/internal/machine.h"
#include "platform/lua/internal/sandbox.h"

#include <algorithm>
#include <cmath>
#include <limits>

extern "C" {
#include <lua-cjson.h>
}

namespace ostraka::script {
namespace {

constexpr int kDepthMax = 1000;
// Charged for each value, besides the bytes of a string.
constexpr std::size_t kValueBytes = 8;
// A missing element of an array is written as "null,".
constexpr std::size_t kHoleBytes = 5;
// The library writes at most six bytes for each charged byte (an escaped control character). With
// this budget its buffer stays far below the largest int, whatever the memory limit is.
constexpr std::size_t kChargedBytesMax = std::size_t{64} << 20;
constexpr double kIntMax = std::numeric_limits<int>::max();

// The library's function runs in the frame of its guard, so that its errors name the script's line.
// Its settings are the first upvalue, as it expects; the second one is the function itself.
int call_library(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(2))(lua); }

bool charge(std::size_t& left, std::size_t bytes) {
  if (bytes > left) {
    return false;
  }
  left -= bytes;
  return true;
}

// The keys of one table.
struct JsonShape {
  double keys = 0;
  double largest_index = 0;
  bool is_array = true;  // every key is a positive integer

  void add_key(lua_State* lua, int index) {
    const double number = lua_type(lua, index) == LUA_TNUMBER ? lua_tonumber(lua, index) : 0;
    is_array = is_array && number >= 1 && std::floor(number) == number;
    largest_index = std::max(largest_index, number);
    keys += 1;
  }
};

// The longest array that the current settings let the library write for this many keys. The third
// upvalue is cjson.encode_sparse_array, which returns the settings.
double sparse_length_max(lua_State* lua, double keys) {
  lua_pushvalue(lua, lua_upvalueindex(3));
  lua_call(lua, 0, 3);
  const double ratio = lua_tonumber(lua, -2);
  const double always_allowed = lua_tonumber(lua, -1);
  lua_pop(lua, 3);
  return ratio <= 0 ? kIntMax : std::min(std::max(keys * ratio, always_allowed), kIntMax);
}

// An upper bound of the nulls that the library writes for missing elements.
std::size_t holes_of(lua_State* lua, const JsonShape& shape) {
  if (!shape.is_array || shape.largest_index <= shape.keys) {
    return 0;
  }
  const double length_max = sparse_length_max(lua, shape.keys);
  if (shape.largest_index <= length_max) {
    return static_cast<std::size_t>(shape.largest_index - shape.keys);
  }
  // Too sparse: the library refuses the table or writes an object. But an index beyond an int
  // overflows its length, which can then be any length that the settings allow.
  return shape.largest_index > kIntMax ? static_cast<std::size_t>(length_max) : 0;
}

std::size_t string_bytes_at(lua_State* lua, int index) {
  return lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0;
}

// Charges the value on the top of the stack to `left`; false if that is not enough. A table or a
// string is charged once for each reference to it, because it is written once for each.
bool fits(lua_State* lua, std::size_t& left, int depth) {
  if (!charge(left, kValueBytes + string_bytes_at(lua, -1))) {
    return false;
  }
  if (!lua_istable(lua, -1) || depth == kDepthMax) {
    return true;  // the library rejects deeper nesting
  }
  luaL_checkstack(lua, 3, "too many tables within tables");
  JsonShape shape;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    shape.add_key(lua, -2);
    if (!charge(left, string_bytes_at(lua, -2)) || !fits(lua, left, depth + 1)) {
      return false;
    }
  }
  return charge(left, holes_of(lua, shape) * kHoleBytes);
}

int encode(lua_State* lua) {
  if (lua_gettop(lua) == 1) {
    std::size_t left = std::min(Machine::of(lua).options().memory_bytes_max, kChargedBytesMax);
    if (!fits(lua, left, 0)) {
      return luaL_error(lua, "the value is too large to be encoded");
    }
  }
  return call_library(lua);
}

// The library truncates the depth to an int, so a large negative number can become a large depth.
int set_depth(lua_State* lua) {
  if (std::abs(lua_tonumber(lua, 1)) > kDepthMax) {
    return luaL_error(lua, "expected a depth of up to %d", kDepthMax);
  }
  return call_library(lua);
}

void guard(lua_State* lua, const char* name, lua_CFunction function) {
  lua_getfield(lua, -1, name);
  lua_getupvalue(lua, -1, 1);
  lua_insert(lua, -2);
  lua_getfield(lua, -3, "encode_sparse_array");
  lua_pushcclosure(lua, function, 3);
  lua_setfield(lua, -2, name);
}

}  // namespace

int open_json(lua_State* lua) {
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  guard(lua, "encode", encode);
  guard(lua, "encode_max_depth", set_depth);
  guard(lua, "decode_max_depth", set_depth);
  lua_pushnil(lua);
  lua_setfield(lua, -2, "new");  // a new instance would have no guards
  return 1;
}

}  // namespace ostraka::script
