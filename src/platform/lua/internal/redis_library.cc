// The `redis` table that scripts use.
#include "base/digest/sha1.h"
#include "platform/lua/internal/machine.h"
#include "platform/lua/internal/sandbox.h"
#include "platform/lua/internal/values.h"

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::script {
namespace {

constexpr int kLogLevelMax = 3;
constexpr std::size_t kLogLineMax = 1024;
// Step costs of a command: a fixed cost, a cost for each argument, and one step for this many bytes
// of arguments and reply.
constexpr std::uint32_t kStepsOfCall = 200;
constexpr std::size_t kStepsPerArgument = 100;
constexpr std::size_t kStepsSpentMax = std::size_t{1} << 30;
constexpr std::size_t kBytesPerStep = 32;
// The numeric arguments of one command that are printed into local buffers; Lua prints the rest.
constexpr std::size_t kNumbersPrinted = 16;

void push_refusal(lua_State* lua, const char* text) {
  lua_createtable(lua, 0, 1);
  lua_pushfstring(lua, "ERR %s", text);
  lua_setfield(lua, -2, "err");
}

int raise(lua_State* lua, const char* text) {
  push_refusal(lua, text);
  return lua_error(lua);
}

// Collects a command's arguments from the stack without popping them. False: an error was pushed.
template <typename Numbers>
bool collect_arguments(lua_State* lua, Numbers& numbers, std::vector<base::ByteView>& words) {
  words.clear();
  const int count = lua_gettop(lua);
  if (count == 0) {
    push_refusal(lua, "Please specify at least one argument for this redis lib call");
    return false;
  }
  std::size_t printed = 0;
  for (int i = 1; i <= count; ++i) {
    const int type = lua_type(lua, i);
    if (type == LUA_TNUMBER && printed < numbers.size()) {
      words.push_back(print_number(lua_tonumber(lua, i), numbers[printed++].data()));
      continue;
    }
    if (type == LUA_TNUMBER) {
      std::array<char, 32> text;
      const base::ByteView number = print_number(lua_tonumber(lua, i), text.data());
      lua_pushlstring(lua, number.data(), number.size());
      lua_replace(lua, i);
    } else if (type != LUA_TSTRING) {
      push_refusal(lua, "Lua redis lib command arguments must be strings or integers");
      return false;
    }
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua, i, &size);
    words.emplace_back(text, size);
  }
  return true;
}

using Numbers = std::array<std::array<char, 32>, kNumbersPrinted>;

// Pushes the reply; true when it is an error.
bool call_command(lua_State* lua) {
  Machine& machine = Machine::of(lua);
  if (machine.registering != nullptr) {
    push_refusal(lua, "a library can call commands from its functions only");
    return true;
  }
  Numbers numbers;
  if (!collect_arguments(lua, numbers, machine.words)) {
    return true;
  }
  std::size_t steps = kStepsOfCall;
  for (const base::ByteView word : machine.words) {
    steps += kStepsPerArgument + (word.size() / kBytesPerStep);
  }
  while (true) {
    machine.reply.clear();
    machine.host().call(machine.words, machine.call_form, machine.reply);
    if (!machine.host().is_waiting()) {
      break;
    }
    machine.pause();  // safe here: no frame of the host is on the stack
  }
  lua_settop(lua, 0);  // the arguments may have filled the stack
  const bool failed = machine.reply.starts_with('-');
  push_reply(lua, machine.reply, machine.call_form);
  const std::size_t size = machine.reply.size();
  if (size > std::size_t{64} << 10U) {
    machine.reply = {};
  }
  steps += size / kBytesPerStep;
  machine.spend(static_cast<std::uint32_t>(std::min<std::size_t>(steps, kStepsSpentMax)));
  return failed;
}

int redis_call(lua_State* lua) { return call_command(lua) ? lua_error(lua) : 1; }

int redis_pcall(lua_State* lua) {
  call_command(lua);
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise(lua, "wrong number of arguments");
  }
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, 1, &size);
  const std::string digest = base::sha1_hex({text, size});
  lua_pushlstring(lua, digest.data(), digest.size());
  return 1;
}

bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) {
    return true;
  }
  push_refusal(lua, "wrong number or type of arguments");
  return false;
}

int redis_error_reply(lua_State* lua) {
  if (has_one_string(lua)) {
    std::size_t size = 0;
    const char* const text = lua_tolstring(lua, 1, &size);
    base::ByteView error(text, size);
    error.remove_prefix(error.starts_with('-') ? 1 : 0);
    push_error(lua, error);
  }
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (has_one_string(lua)) {
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "ok");
  }
  return 1;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise(lua, "redis.setresp() requires one argument.");
  }
  const double form = lua_tonumber(lua, 1);
  if (form != 2 && form != 3) {
    return raise(lua, "RESP version must be 2 or 3.");
  }
  Machine::of(lua).call_form = form == 2 ? port::ReplyForm::resp2 : port::ReplyForm::resp3;
  return 0;
}

int redis_log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) {
    return raise(lua, "redis.log() requires two arguments or more.");
  }
  if (lua_isnumber(lua, 1) == 0) {
    return raise(lua, "First argument must be a number (log level).");
  }
  const double level = lua_tonumber(lua, 1);
  if (!(level >= 0 && level <= kLogLevelMax)) {
    return raise(lua, "Invalid debug level.");
  }
  Machine& machine = Machine::of(lua);
  const Options& options = machine.options();
  if (options.log && machine.log_lines_left > 0) {
    --machine.log_lines_left;
    std::string line;
    for (int i = 2; i <= count && line.size() < kLogLineMax; ++i) {
      std::size_t size = 0;
      const char* const text = lua_tolstring(lua, i, &size);
      line.append(line.empty() ? "" : " ").append(text == nullptr ? "" : text, size);
    }
    line.resize(std::min(line.size(), kLogLineMax));
    // A script must not be able to forge log lines.
    std::ranges::replace_if(
        line, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, '?');
    options.log(static_cast<int>(level), line);
  }
  return 0;
}

// Ostraka always replicates a script's effects, never the script.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return raise(lua, "redis.set_repl() requires one argument.");
  }
  const double flags = lua_tonumber(lua, 1);
  if (!(flags >= 0 && flags <= 3)) {
    return raise(lua,
                 "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  }
  if (flags != 3) {
    return raise(lua, "what a script writes is always replicated: only REPL_ALL is possible");
  }
  return 0;
}

int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// There is no debugger.
int redis_breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}

int redis_debug(lua_State* /*lua*/) { return 0; }

int redis_acl_check_cmd(lua_State* lua) {
  Machine& machine = Machine::of(lua);
  Numbers numbers;
  if (machine.registering != nullptr) {
    return raise(lua, "a library can call commands from its functions only");
  }
  if (!collect_arguments(lua, numbers, machine.words)) {
    return lua_error(lua);
  }
  if (!machine.host().knows(machine.words)) {
    return raise(lua, "Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, machine.host().may_call(machine.words) ? 1 : 0);
  return 1;
}

}  // namespace

int open_redis(lua_State* lua) {
  static const luaL_Reg kFunctions[] = {{"call", redis_call},
                                        {"pcall", redis_pcall},
                                        {"sha1hex", redis_sha1hex},
                                        {"error_reply", redis_error_reply},
                                        {"status_reply", redis_status_reply},
                                        {"setresp", redis_setresp},
                                        {"log", redis_log},
                                        {"set_repl", redis_set_repl},
                                        {"replicate_commands", redis_replicate_commands},
                                        {"breakpoint", redis_breakpoint},
                                        {"debug", redis_debug},
                                        {"acl_check_cmd", redis_acl_check_cmd}};
  struct Number {
    const char* name;
    int value;
  };
  static const Number kNumbers[] = {{"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
                                    {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
                                    {"REPL_NONE", 0},  {"REPL_AOF", 1},
                                    {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
                                    {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", 0x0007000f}};
  lua_newtable(lua);
  for (const luaL_Reg& function : kFunctions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
  for (const Number& number : kNumbers) {
    lua_pushinteger(lua, number.value);
    lua_setfield(lua, -2, number.name);
  }
  lua_pushliteral(lua, "7.0.15");
  lua_setfield(lua, -2, "REDIS_VERSION");
  return 1;
}

}  // namespace ostraka::script
