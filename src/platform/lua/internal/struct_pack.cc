// The struct library: converts values to and from the bytes of C structures.
//
// Formats: < > = byte order · ![n] alignment · b B h H l L T i[n] I[n] integers · f d numbers · s
// zero-terminated text · c[n] n characters (c0: the length is the previous number) · x a zero byte
// · spaces are ignored.
#include "base/bytes.h"
#include "platform/lua/internal/sandbox.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <cstdint>
#include <cstring>

namespace ostraka::script {
namespace {

constexpr std::size_t kIntegerBytesMax = 32;
constexpr std::size_t kAlignmentMax = 16;

class Format {
 public:
  Format(lua_State* lua, const char* text) : lua_(lua), at_(text) {}

  struct Item {
    char code = 0;
    std::size_t size = 0;
    std::size_t padding = 0;  // before the item
  };

  // Parses the next item at this byte offset. Returns false at the end of the format.
  bool next(std::size_t place, Item& item) {
    while (*at_ != '\0') {
      item = {.code = *at_++};
      item.size = size_of(item.code);
      if (is_setting(item.code)) {
        continue;
      }
      if (alignment_ > 1 && item.size > 1 && item.code != 'c' && item.code != 's') {
        const std::size_t step = std::min(item.size, alignment_);
        if (!std::has_single_bit(step)) {
          luaL_error(lua_, "alignment is not power of 2");
        }
        item.padding = (step - place % step) % step;
      }
      return true;
    }
    return false;
  }

  [[nodiscard]] bool is_little() const { return little_; }

 private:
  std::size_t number(std::size_t otherwise) {
    if (std::isdigit(static_cast<unsigned char>(*at_)) == 0) {
      return otherwise;
    }
    std::size_t value = 0;
    while (std::isdigit(static_cast<unsigned char>(*at_)) != 0) {
      value = value * 10 + static_cast<std::size_t>(*at_++ - '0');
      if (value > 0x7fffffff) {
        luaL_error(lua_, "integral size overflow");
      }
    }
    return value;
  }

  std::size_t size_of(char code) {
    switch (code) {
      case 'b':
      case 'B':
      case 'x':
        return 1;
      case 'h':
      case 'H':
        return 2;
      case 'l':
      case 'L':
      case 'T':
      case 'd':
        return 8;
      case 'f':
        return 4;
      case 'c':
        return number(1);
      case 'i':
      case 'I': {
        const std::size_t size = number(sizeof(int));
        if (size == 0 || size > kIntegerBytesMax) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                     static_cast<int>(kIntegerBytesMax));
        }
        return size;
      }
      default:
        return 0;
    }
  }

  bool is_setting(char code) {
    switch (code) {
      case ' ':
        return true;
      case '<':
      case '=':
        little_ = true;
        return true;
      case '>':
        little_ = false;
        return true;
      case '!':
        alignment_ = number(8);
        if (alignment_ == 0 || alignment_ > kAlignmentMax || !std::has_single_bit(alignment_)) {
          luaL_error(lua_, "alignment is not power of 2");
        }
        return true;
      default:
        if (std::strchr("bBhHlLTiIfdscx", code) == nullptr) {
          luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", code));
        }
        return false;
    }
  }

  lua_State* lua_;
  const char* at_;
  bool little_ = true;
  std::size_t alignment_ = 1;
};

void append(luaL_Buffer& out, std::uint64_t bits, std::size_t size, bool little, char fill) {
  char bytes[kIntegerBytesMax];
  for (std::size_t i = 0; i < size; ++i) {
    bytes[little ? i : size - 1 - i] = i < 8 ? static_cast<char>(bits >> (8 * i)) : fill;
  }
  luaL_addlstring(&out, bytes, size);
}

std::uint64_t bits_from(const char* bytes, std::size_t size, bool little) {
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < std::min<std::size_t>(size, 8); ++i) {
    const auto byte = static_cast<unsigned char>(bytes[little ? i : size - 1 - i]);
    bits |= std::uint64_t{byte} << (8 * i);
  }
  return bits;
}

std::uint64_t integer_bits(double value) {
  // Beyond 64 bits any result is acceptable, but the conversion must not be undefined behaviour.
  if (value < 0) {
    return value >= -9223372036854775808.0
               ? static_cast<std::uint64_t>(static_cast<std::int64_t>(value))
               : std::uint64_t{1} << 63U;
  }
  return value < 18446744073709551616.0 ? static_cast<std::uint64_t>(value) : 0;
}

void pack_text(lua_State* lua, luaL_Buffer& out, const Format::Item& item, int argument) {
  std::size_t length = 0;
  const char* const text = luaL_checklstring(lua, argument, &length);
  const std::size_t wanted = item.code == 's' || item.size == 0 ? length : item.size;
  // The error names the next argument, as in Redis.
  luaL_argcheck(lua, length >= wanted, argument + 1, "string too short");
  luaL_addlstring(&out, text, wanted);
  if (item.code == 's') {
    luaL_addchar(&out, '\0');
  }
}

int pack(lua_State* lua) {
  Format format(lua, luaL_checkstring(lua, 1));
  luaL_Buffer out;
  Format::Item item;
  std::size_t place = 0;
  int argument = 1;
  lua_pushnil(lua);  // between the arguments and the buffer's pieces
  luaL_buffinit(lua, &out);
  while (format.next(place, item)) {
    place += item.padding;
    for (; item.padding > 0; --item.padding) {
      luaL_addchar(&out, '\0');
    }
    if (item.code == 'x') {
      luaL_addchar(&out, '\0');
    } else if (item.code == 's' || item.code == 'c') {
      pack_text(lua, out, item, ++argument);
      place += item.size == 0 ? lua_objlen(lua, argument) + (item.code == 's' ? 1 : 0) : 0;
    } else {
      const double value = luaL_checknumber(lua, ++argument);
      if (item.code == 'f') {
        append(out, std::bit_cast<std::uint32_t>(static_cast<float>(value)), 4, format.is_little(),
               0);
      } else if (item.code == 'd') {
        append(out, std::bit_cast<std::uint64_t>(value), 8, format.is_little(), 0);
      } else {
        append(out, integer_bits(value), item.size, format.is_little(), value < 0 ? '\xff' : '\0');
      }
    }
    place += item.size;
  }
  luaL_pushresult(&out);
  return 1;
}

double integer_from(const Format::Item& item, std::uint64_t bits) {
  const bool is_signed = std::islower(static_cast<unsigned char>(item.code)) != 0;
  const std::size_t width = std::min<std::size_t>(item.size, 8) * 8;
  if (!is_signed) {
    return static_cast<double>(bits);
  }
  const std::size_t unused = 64 - width;
  return static_cast<double>(static_cast<std::int64_t>(bits << unused) >> static_cast<int>(unused));
}

int unpack(lua_State* lua) {
  Format format(lua, luaL_checkstring(lua, 1));
  std::size_t size = 0;
  const char* const data = luaL_checklstring(lua, 2, &size);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, first > 0, 3, "offset must be 1 or greater");
  std::size_t place = static_cast<std::size_t>(first) - 1;
  Format::Item item;
  int results = 0;
  while (format.next(place, item)) {
    place += item.padding;
    luaL_argcheck(lua, place <= size && item.size <= size - place, 2, "data string too short");
    luaL_checkstack(lua, 2, "too many results");
    const char* const at = data + place;
    if (item.code == 'x') {
      ++place;
      continue;
    }
    if (item.code == 's') {
      const void* const end = std::memchr(at, '\0', size - place);
      luaL_argcheck(lua, end != nullptr, 2, "unfinished string in data");
      item.size = static_cast<std::size_t>(static_cast<const char*>(end) - at) + 1;
      lua_pushlstring(lua, at, item.size - 1);
    } else if (item.code == 'c') {
      if (item.size == 0) {
        if (results == 0 || lua_isnumber(lua, -1) == 0) {
          return luaL_error(lua, "format 'c0' needs a previous size");
        }
        const double wanted = lua_tonumber(lua, -1);
        lua_pop(lua, 1);
        --results;
        luaL_argcheck(lua, wanted >= 0 && wanted <= static_cast<double>(size - place), 2,
                      "data string too short");
        item.size = static_cast<std::size_t>(wanted);
      }
      lua_pushlstring(lua, at, item.size);
    } else {
      const std::uint64_t bits = bits_from(at, item.size, format.is_little());
      lua_pushnumber(lua, item.code == 'f' ? std::bit_cast<float>(static_cast<std::uint32_t>(bits))
                          : item.code == 'd' ? std::bit_cast<double>(bits)
                                             : integer_from(item, bits));
    }
    ++results;
    place += item.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(place) + 1);
  return results + 1;
}

int size(lua_State* lua) {
  Format format(lua, luaL_checkstring(lua, 1));
  std::size_t place = 0;
  Format::Item item;
  while (format.next(place, item)) {
    luaL_argcheck(lua, item.code != 's', 1, "variable-size format in size");
    luaL_argcheck(lua, item.code != 'c' || item.size > 0, 1, "variable-length format in size");
    place += item.padding + item.size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(place));
  return 1;
}

}  // namespace

int open_struct(lua_State* lua) {
  lua_newtable(lua);
  const luaL_Reg functions[] = {{"pack", pack}, {"unpack", unpack}, {"size", size}};
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
  return 1;
}

}  // namespace ostraka::script
