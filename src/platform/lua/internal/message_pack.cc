// The cmsgpack library: MessagePack for scripts, compatible with Redis.
//
// Source: the MessagePack specification. Where it leaves a choice, this code follows Redis: the
// shortest form of a number, arrays for tables whose keys are 1 to n, nil below 16 levels.
#include "base/bytes.h"
#include "platform/lua/internal/machine.h"
#include "platform/lua/internal/sandbox.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <string>

namespace ostraka::script {
namespace {

constexpr int kDepthMax = 16;

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua) {}

  void pack(int index, int depth) {
    luaL_checkstack(lua_, 4, "too many tables within tables");
    // A table may reference another table many times, so the output can be much larger than the
    // input.
    if (out_.size() > Machine::of(lua_).options().memory_bytes_max) {
      luaL_error(lua_, "the packed value is too large");
    }
    switch (lua_type(lua_, index)) {
      case LUA_TSTRING:
        return pack_string(index);
      case LUA_TBOOLEAN:
        return byte(lua_toboolean(lua_, index) != 0 ? 0xc3 : 0xc2);
      case LUA_TNUMBER:
        return pack_number(lua_tonumber(lua_, index));
      case LUA_TTABLE:
        return depth == kDepthMax ? byte(0xc0) : pack_table(index, depth);
      default:
        return byte(0xc0);
    }
  }

  [[nodiscard]] const std::string& bytes() const { return out_; }

 private:
  void byte(unsigned value) { out_.push_back(static_cast<char>(value)); }

  // The type's code, then `size` bytes in network order.
  void big_endian(unsigned code, std::uint64_t value, int size) {
    byte(code);
    for (int shift = 8 * (size - 1); shift >= 0; shift -= 8) {
      byte(static_cast<unsigned>(value >> static_cast<unsigned>(shift)) & 0xffU);
    }
  }

  // Writes a length header. `code16` is the type code for 16 bits; the code for 32 bits follows it.
  void size(std::size_t count, unsigned short_code, std::size_t short_max, unsigned code16) {
    if (count <= short_max) {
      byte(short_code | static_cast<unsigned>(count));
    } else if (count <= 0xffff) {
      big_endian(code16, count, 2);
    } else {
      big_endian(code16 + 1, count, 4);
    }
  }

  void pack_string(int index) {
    std::size_t length = 0;
    const char* const text = lua_tolstring(lua_, index, &length);
    if (length > 31 && length <= 0xff) {
      big_endian(0xd9, length, 1);
    } else {
      size(length, 0xa0, 31, 0xda);
    }
    out_.append(text, length);
  }

  void pack_number(double value) {
    constexpr double kLimit = 9223372036854775808.0;
    if (value == std::floor(value) && value >= -kLimit && value < kLimit) {
      pack_integer(static_cast<std::int64_t>(value));
    } else if (static_cast<double>(static_cast<float>(value)) == value) {
      big_endian(0xca, std::bit_cast<std::uint32_t>(static_cast<float>(value)), 4);
    } else {
      big_endian(0xcb, std::bit_cast<std::uint64_t>(value), 8);
    }
  }

  void pack_integer(std::int64_t value) {
    const auto bits = static_cast<std::uint64_t>(value);
    if (value >= -32 && value <= 127) {
      byte(static_cast<unsigned>(bits & 0xffU));
    } else if (value >= 0) {
      const int width = bits <= 0xff ? 0 : bits <= 0xffff ? 1 : bits <= 0xffffffff ? 2 : 3;
      big_endian(0xccU + static_cast<unsigned>(width), bits, 1 << width);
    } else {
      const int width = value >= std::numeric_limits<std::int8_t>::min()    ? 0
                        : value >= std::numeric_limits<std::int16_t>::min() ? 1
                        : value >= std::numeric_limits<std::int32_t>::min() ? 2
                                                                            : 3;
      big_endian(0xd0U + static_cast<unsigned>(width), bits, 1 << width);
    }
  }

  void pack_table(int index, int depth) {
    std::size_t count = 0;
    double highest = 0;
    bool is_array = true;
    for (lua_pushnil(lua_); lua_next(lua_, index) != 0; lua_pop(lua_, 1)) {
      ++count;
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      is_array = is_array && key >= 1 && key == std::floor(key);
      highest = std::max(highest, key);
    }
    if (is_array && highest == static_cast<double>(count)) {
      size(count, 0x90, 15, 0xdc);
      for (std::size_t i = 1; i <= count; ++i) {
        lua_rawgeti(lua_, index, static_cast<int>(i));
        pack(lua_gettop(lua_), depth + 1);
        lua_pop(lua_, 1);
      }
      return;
    }
    size(count, 0x80, 15, 0xde);
    for (lua_pushnil(lua_); lua_next(lua_, index) != 0; lua_pop(lua_, 1)) {
      const int top = lua_gettop(lua_);
      pack(top - 1, depth + 1);
      pack(top, depth + 1);
    }
  }

  lua_State* lua_;
  std::string out_;
};

int pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  }
  Packer packer(lua);
  for (int i = 1; i <= count; ++i) {
    packer.pack(i, 0);
  }
  lua_pushlstring(lua, packer.bytes().data(), packer.bytes().size());
  return 1;
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, base::ByteView bytes) : lua_(lua), rest_(bytes) {}

  [[nodiscard]] std::size_t left() const { return rest_.size(); }

  // Pushes one value.
  void unpack(int depth = 0) {
    luaL_checkstack(lua_, 4, "too many return values at once; use unpack_one or unpack_limit.");
    if (depth > kNestingMax) {
      luaL_error(lua_, "Bad data format in input.");
    }
    const auto code = static_cast<unsigned>(take(1));
    if (code <= 0x7f || code >= 0xe0) {
      lua_pushnumber(lua_, static_cast<std::int8_t>(code));
    } else if (code <= 0x8f) {
      push_map(code & 15U, depth);
    } else if (code <= 0x9f) {
      push_array(code & 15U, depth);
    } else if (code <= 0xbf) {
      push_string(code & 31U);
    } else {
      unpack_sized(code, depth);
    }
  }

 private:
  // Deeper than anything that pack() writes. Keeps foreign input from exhausting the stack.
  static constexpr int kNestingMax = 1000;

  std::uint64_t take(std::size_t size) {
    if (rest_.size() < size) {
      luaL_error(lua_, "Missing bytes in input.");
    }
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < size; ++i) {
      value = (value << 8U) | static_cast<unsigned char>(rest_[i]);
    }
    rest_.remove_prefix(size);
    return value;
  }

  void unpack_sized(unsigned code, int depth) {
    switch (code) {
      case 0xc0:
        return lua_pushnil(lua_);
      case 0xc2:
      case 0xc3:
        return lua_pushboolean(lua_, static_cast<int>(code & 1U));
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return push_string(take(std::size_t{1} << (code - 0xc4)));
      case 0xca:
        return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<std::uint32_t>(take(4))));
      case 0xcb:
        return lua_pushnumber(lua_, std::bit_cast<double>(take(8)));
      case 0xcc:
      case 0xcd:
      case 0xce:
      case 0xcf:
        return lua_pushnumber(lua_, static_cast<double>(take(std::size_t{1} << (code - 0xcc))));
      case 0xd0:
        return lua_pushnumber(lua_, static_cast<std::int8_t>(take(1)));
      case 0xd1:
        return lua_pushnumber(lua_, static_cast<std::int16_t>(take(2)));
      case 0xd2:
        return lua_pushnumber(lua_, static_cast<std::int32_t>(take(4)));
      case 0xd3:
        return lua_pushnumber(lua_, static_cast<double>(static_cast<std::int64_t>(take(8))));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return push_string(take(std::size_t{1} << (code - 0xd9)));
      case 0xdc:
      case 0xdd:
        return push_array(take(std::size_t{2} << (code - 0xdc)), depth);
      case 0xde:
      case 0xdf:
        return push_map(take(std::size_t{2} << (code - 0xde)), depth);
      default:
        luaL_error(lua_, "Bad data format in input.");
    }
  }

  void push_string(std::uint64_t size) {
    if (rest_.size() < size) {
      luaL_error(lua_, "Missing bytes in input.");
    }
    lua_pushlstring(lua_, rest_.data(), size);
    rest_.remove_prefix(size);
  }

  void push_array(std::uint64_t count, int depth) {
    lua_newtable(lua_);
    for (std::uint64_t i = 1; i <= count; ++i) {
      unpack(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void push_map(std::uint64_t count, int depth) {
    lua_newtable(lua_);
    for (std::uint64_t i = 0; i < count; ++i) {
      unpack(depth + 1);
      unpack(depth + 1);
      lua_settable(lua_, -3);  // refuses nil as a key
    }
  }

  lua_State* lua_;
  base::ByteView rest_;
};

// Unpacks up to `limit` values (0: all) from an offset. With `reports_offset`, the first result is
// the next offset, or -1 at the end.
int unpack_values(lua_State* lua, int limit, int offset, bool reports_offset) {
  std::size_t size = 0;
  const char* const text = luaL_checklstring(lua, 1, &size);
  if (offset < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", offset,
                      limit);
  }
  if (static_cast<std::size_t>(offset) > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.", offset,
                      static_cast<int>(size));
  }
  Unpacker unpacker(lua, {text + offset, size - static_cast<std::size_t>(offset)});
  lua_settop(lua, 1);
  int count = 0;
  while (unpacker.left() > 0 && (limit == 0 || count < limit)) {
    unpacker.unpack();
    ++count;
  }
  if (!reports_offset) {
    return count;
  }
  const std::size_t left = unpacker.left();
  lua_pushinteger(lua, left == 0 ? -1 : static_cast<lua_Integer>(size - left));
  lua_insert(lua, 2);
  return count + 1;
}

int unpack(lua_State* lua) { return unpack_values(lua, 0, 0, false); }

int unpack_one(lua_State* lua) { return unpack_values(lua, 1, luaL_optint(lua, 2, 0), true); }

int unpack_limit(lua_State* lua) {
  return unpack_values(lua, luaL_checkint(lua, 2), luaL_optint(lua, 3, 0), true);
}

}  // namespace

int open_message_pack(lua_State* lua) {
  lua_newtable(lua);
  const luaL_Reg functions[] = {{"pack", pack},
                                {"unpack", unpack},
                                {"unpack_one", unpack_one},
                                {"unpack_limit", unpack_limit}};
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
  lua_pushliteral(lua, "cmsgpack");
  lua_setfield(lua, -2, "_NAME");
  return 1;
}

}  // namespace ostraka::script
