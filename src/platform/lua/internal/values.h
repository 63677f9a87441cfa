// Conversion between RESP replies and Lua values.
#pragma once

#include "base/bytes.h"
#include "port/interpreter.h"

#include <lua.hpp>

#include <string>

namespace ostraka::script {

// Pushes one complete reply as a Lua value.
void push_reply(lua_State* lua, base::ByteView reply, port::ReplyForm form);
// Pushes {err = text}; a text of one word gets the prefix ERR.
void push_error(lua_State* lua, base::ByteView text);

struct AnswerForm {
  port::ReplyForm client;
  port::ReplyForm script;  // redis.setresp(): what false and true stand for
  std::size_t bytes_max;
};
// Pops the top value and appends it as a reply. Returns false if it is too large; `out` and the
// stack are then unspecified.
[[nodiscard]] bool write_answer(lua_State* lua, const AnswerForm& form, std::string& out);

// Formats a numeric argument of redis.call() with 17 digits. `text` has room for 32 characters.
[[nodiscard]] base::ByteView print_number(double value, char* text);

}  // namespace ostraka::script
