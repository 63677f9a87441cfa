#include "platform/lua/internal/values.h"

#include "codec/resp/resp_reply.h"
#include "codec/resp/resp_writer.h"

#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <limits>

namespace ostraka::script {
namespace {

using codec::RespType;

// The maximum nesting of tables in a script's result.
constexpr int kAnswerDepthMax = 1000;

void set_text(lua_State* lua, const char* field, base::ByteView text) {
  lua_pushlstring(lua, text.data(), text.size());
  lua_setfield(lua, -2, field);
}

void push_text(lua_State* lua, const char* field, base::ByteView text) {
  lua_createtable(lua, 0, 1);
  set_text(lua, field, text);
}

// Converts a reply that the gateway has written.
class ReplyReader {
 public:
  ReplyReader(lua_State* lua, base::ByteView reply, port::ReplyForm form)
      : lua_(lua), rest_(reply), may_have_holes_(form == port::ReplyForm::resp3) {}

  void push() {
    luaL_checkstack(lua_, 6, "reached lua stack limit");
    codec::RespToken token;
    if (codec::take_resp_token(rest_, token) != codec::RespParse::complete) {
      luaL_error(lua_, "malformed reply of a command");
    }
    switch (token.type) {
      case RespType::status:
        return push_text(lua_, "ok", token.text);
      case RespType::error:
        return push_error(lua_, token.text);
      case RespType::integer:
        return lua_pushnumber(lua_, static_cast<lua_Number>(token.number));
      case RespType::bulk:
        return token.is_null() ? lua_pushboolean(lua_, 0)
                               : lua_pushlstring(lua_, token.text.data(), token.text.size());
      case RespType::array:
        return token.is_null() ? lua_pushboolean(lua_, 0) : push_array(token.number);
      case RespType::map:
        return push_map(token.number);
      case RespType::set:
        return push_set(token.number);
      case RespType::boolean:
        return lua_pushboolean(lua_, token.text == "t" ? 1 : 0);
      case RespType::number:
        return push_double(token.text);
      case RespType::big_number:
        return push_text(lua_, "big_number", token.text);
      case RespType::verbatim:
        return push_verbatim(token.text);
      case RespType::null:
      case RespType::push:
        return lua_pushnil(lua_);
    }
  }

 private:
  void push_array(std::int64_t count) {
    // The length of a table with holes depends on how it was built, so build it as Redis does.
    lua_createtable(lua_, may_have_holes_ ? 0 : static_cast<int>(count), 0);
    for (std::int64_t i = 1; i <= count; ++i) {
      push();
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void push_map(std::int64_t count) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(count));
    for (std::int64_t i = 0; i < count; ++i) {
      push();
      push();
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "map");
  }

  void push_set(std::int64_t count) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(count));
    for (std::int64_t i = 0; i < count; ++i) {
      push();
      lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "set");
  }

  void push_double(base::ByteView line) {
    double value = 0;
    std::from_chars(line.data(), line.data() + line.size(), value);
    lua_createtable(lua_, 0, 1);
    lua_pushnumber(lua_, value);
    lua_setfield(lua_, -2, "double");
  }

  // `bytes` starts with "txt:".
  void push_verbatim(base::ByteView bytes) {
    lua_createtable(lua_, 0, 1);
    push_text(lua_, "format", bytes.substr(0, 3));
    set_text(lua_, "string", bytes.substr(4));
    lua_setfield(lua_, -2, "verbatim_string");
  }

  lua_State* lua_;
  base::ByteView rest_;
  bool may_have_holes_;
};

std::int64_t integer_from(double value) {
  // Out-of-range values convert as they do on the CPUs that Redis runs on.
  constexpr double kLimit = 9223372036854775808.0;
  return value >= -kLimit && value < kLimit ? static_cast<std::int64_t>(value)
                                            : std::numeric_limits<std::int64_t>::min();
}

class AnswerWriter {
 public:
  AnswerWriter(lua_State* lua, const AnswerForm& form, std::string& out)
      : lua_(lua),
        form_(form),
        reply_(out, form.client == port::ReplyForm::resp3 ? codec::RespProtocol::resp3
                                                          : codec::RespProtocol::resp2) {}

  // Writes and pops the top value. If it is too large, returns false and leaves the stack
  // unspecified.
  bool write(int depth = 0) {
    if (depth > kAnswerDepthMax || lua_checkstack(lua_, 6) == 0) {
      reply_.error("ERR reached lua stack limit");
      lua_pop(lua_, 1);
      return true;
    }
    bool fits = true;
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        reply_.bulk(text_at(-1));
        break;
      case LUA_TNUMBER:
        reply_.integer(integer_from(lua_tonumber(lua_, -1)));
        break;
      case LUA_TBOOLEAN:
        write_boolean(lua_toboolean(lua_, -1) != 0);
        break;
      case LUA_TTABLE:
        fits = write_table(depth);
        break;
      default:
        reply_.null();
    }
    if (!fits || reply_.out().size() > form_.bytes_max) {
      return false;
    }
    lua_pop(lua_, 1);
    return true;
  }

 private:
  [[nodiscard]] base::ByteView text_at(int index) const {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua_, index, &size);
    return {text, size};
  }

  void write_boolean(bool value) {
    if (form_.script == port::ReplyForm::resp3) {
      reply_.boolean(value);
    } else if (value) {
      reply_.integer(1);
    } else {
      reply_.null();
    }
  }

  // Pushes a field of the table on top of the stack, but only if it has this type.
  bool push_field(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) {
      return true;
    }
    lua_pop(lua_, 1);
    return false;
  }

  // Tables with one of these fields represent RESP types that Lua lacks.
  bool write_table(int depth) {
    if (push_field("err", LUA_TSTRING)) {
      reply_.error(text_at(-1));
    } else if (push_field("ok", LUA_TSTRING)) {
      reply_.simple(one_line(text_at(-1)));
    } else if (push_field("double", LUA_TNUMBER)) {
      char text[32];
      reply_.number(print_number(lua_tonumber(lua_, -1), text));
    } else if (push_field("big_number", LUA_TSTRING)) {
      write_big_number(one_line(text_at(-1)));
    } else if (push_field("verbatim_string", LUA_TTABLE)) {
      if (!write_verbatim()) {
        lua_pop(lua_, 1);
        return write_array(depth);
      }
    } else if (push_field("map", LUA_TTABLE)) {
      return write_keys(depth, true);
    } else if (push_field("set", LUA_TTABLE)) {
      return write_keys(depth, false);
    } else {
      return write_array(depth);
    }
    lua_pop(lua_, 1);
    return true;
  }

  static std::string one_line(base::ByteView text) {
    std::string line(text);
    for (char& c : line) {
      c = c == '\r' || c == '\n' ? ' ' : c;
    }
    return line;
  }

  void write_big_number(const std::string& digits) {
    if (reply_.is_resp3()) {
      reply_.out().append("(").append(digits).append("\r\n");
    } else {
      reply_.bulk(digits);
    }
  }

  // Writes the table on top of the stack without popping it.
  bool write_verbatim() {
    if (!push_field("format", LUA_TSTRING)) {
      return false;
    }
    std::string format(text_at(-1).substr(0, 3));
    lua_pop(lua_, 1);
    if (!push_field("string", LUA_TSTRING)) {
      return false;
    }
    const base::ByteView text = text_at(-1);
    if (reply_.is_resp3()) {
      format.resize(3, ' ');
      reply_.out().append("=").append(std::to_string(text.size() + 4)).append("\r\n");
      reply_.out().append(one_line(format)).append(":").append(text).append("\r\n");
    } else {
      reply_.bulk(text);
    }
    lua_pop(lua_, 1);
    return true;
  }

  // Pops the table on top of the stack and writes it as a map, or as the set of its keys.
  bool write_keys(int depth, bool with_values) {
    std::size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) {
      ++count;
    }
    if (with_values) {
      reply_.map(count);
    } else {
      reply_.set(count);
    }
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      if (!write(depth + 1)) {
        return false;
      }
      if (!with_values) {
        lua_pop(lua_, 1);
      } else if (!write(depth + 1)) {
        return false;
      }
    }
    lua_pop(lua_, 1);
    return true;
  }

  // Up to the first nil.
  bool write_array(int depth) {
    int count = 0;
    for (bool more = true; more; count += more ? 1 : 0) {
      lua_rawgeti(lua_, -1, count + 1);
      more = !lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
    }
    reply_.array(static_cast<std::size_t>(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, -1, i);
      if (!write(depth + 1)) {
        return false;
      }
    }
    return true;
  }

  lua_State* lua_;
  const AnswerForm& form_;
  codec::RespWriter reply_;
};

}  // namespace

void push_reply(lua_State* lua, base::ByteView reply, port::ReplyForm form) {
  ReplyReader(lua, reply, form).push();
}

void push_error(lua_State* lua, base::ByteView text) {
  while (text.ends_with('\n') || text.ends_with('\r')) {
    text.remove_suffix(1);
  }
  lua_createtable(lua, 0, 1);
  if (text.find(' ') == base::ByteView::npos) {
    lua_pushliteral(lua, "ERR ");
    lua_pushlstring(lua, text.data(), text.size());
    lua_concat(lua, 2);
  } else {
    lua_pushlstring(lua, text.data(), text.size());
  }
  lua_setfield(lua, -2, "err");
}

bool write_answer(lua_State* lua, const AnswerForm& form, std::string& out) {
  return AnswerWriter(lua, form, out).write();
}

base::ByteView print_number(double value, char* text) {
  constexpr double kPlainMax = 1e15;
  constexpr std::size_t kRoom = 32;
  if (std::abs(value) < kPlainMax && value == std::trunc(value) &&
      (value != 0 || !std::signbit(value))) {
    const char* const end = std::to_chars(text, text + kRoom, static_cast<std::int64_t>(value)).ptr;
    return {text, static_cast<std::size_t>(end - text)};
  }
  constexpr int kDigits = 17;
  return {text, std::to_chars(text, text + kRoom, value, std::chars_format::general, kDigits).ptr};
}

}  // namespace ostraka::script
