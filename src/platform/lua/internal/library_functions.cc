// redis.register_function(), which a function library calls while it is loaded.
#include "platform/lua/internal/machine.h"
#include "platform/lua/internal/sandbox.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace ostraka::script {
namespace {

// Registry: the functions of the library that is being loaded, by name.
const char kRegistered = 0;

constexpr std::size_t kFunctionsMax = 1000;
constexpr std::string_view kFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                       "allow-cross-slot-keys"};

int refuse(lua_State* lua, const char* why) {
  lua_createtable(lua, 0, 1);
  lua_pushfstring(lua, "ERR %s", why);
  lua_setfield(lua, -2, "err");
  return lua_error(lua);
}

std::string text_at(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, index, &size);
  return {text, size};
}

bool is_name(const std::string& name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  });
}

// Reads the flag list on top of the stack.
void read_flags(lua_State* lua, port::ScriptFunction& function) {
  if (!lua_istable(lua, -1)) {
    refuse(lua,
           "flags argument to redis.register_function must be a table representing function "
           "flags");
  }
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) {
      lua_pop(lua, 1);
      return;
    }
    const std::string flag = lua_type(lua, -1) == LUA_TSTRING ? text_at(lua, -1) : std::string();
    if (std::ranges::find(kFlags, flag) == std::end(kFlags)) {
      refuse(lua, "unknown flag given");
    }
    function.flags.push_back(flag);
    lua_pop(lua, 1);
  }
}

// Reads the table of named arguments at index 1, and leaves the callback on top of the stack.
void read_named(lua_State* lua, port::ScriptFunction& function) {
  lua_settop(lua, 1);
  lua_pushnil(lua);  // 2: the callback
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    const std::string name = lua_type(lua, -2) == LUA_TSTRING ? text_at(lua, -2) : std::string();
    if (name == "function_name" || name == "description") {
      if (lua_type(lua, -1) != LUA_TSTRING) {
        refuse(lua, name == "description"
                        ? "description argument given to redis.register_function must be a string"
                        : "function_name argument given to redis.register_function must be a "
                          "string");
      }
      (name == "description" ? function.description : function.name) = text_at(lua, -1);
    } else if (name == "callback") {
      if (!lua_isfunction(lua, -1)) {
        refuse(lua, "callback argument given to redis.register_function must be a function");
      }
      lua_pushvalue(lua, -1);
      lua_replace(lua, 2);
    } else if (name == "flags") {
      read_flags(lua, function);
    } else {
      refuse(lua, "unknown argument given to redis.register_function");
    }
  }
  if (function.name.empty()) {
    refuse(lua, "redis.register_function must get a function name argument");
  }
  if (lua_isnil(lua, 2)) {
    refuse(lua, "redis.register_function must get a callback argument");
  }
}

void read_positional(lua_State* lua, port::ScriptFunction& function) {
  if (lua_isstring(lua, 1) == 0) {
    refuse(lua, "first argument to redis.register_function must be a string");
  }
  if (!lua_isfunction(lua, 2)) {
    refuse(lua, "second argument to redis.register_function must be a function");
  }
  function.name = text_at(lua, 1);
}

}  // namespace

void set_registered(lua_State* lua) {
  lua_pushlightuserdata(lua, const_cast<char*>(&kRegistered));
  lua_insert(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

int register_function(lua_State* lua) {
  std::vector<port::ScriptFunction>* const registered = Machine::of(lua).registering;
  if (registered == nullptr) {
    return refuse(lua, "redis.register_function can only be called on FUNCTION LOAD command");
  }
  const int arguments = lua_gettop(lua);
  port::ScriptFunction function;
  if (arguments < 1 || arguments > 2) {
    return refuse(lua, "wrong number of arguments to redis.register_function");
  }
  if (arguments == 2) {
    read_positional(lua, function);
  } else if (lua_istable(lua, 1)) {
    read_named(lua, function);
  } else {
    return refuse(lua,
                  "calling redis.register_function with a single argument is only applicable "
                  "to Lua table (representing named arguments).");
  }
  if (!is_name(function.name)) {
    return refuse(lua,
                  "Library names can only contain letters, numbers, or underscores(_) and must "
                  "be at least one character long");
  }
  if (std::ranges::find(*registered, function.name, &port::ScriptFunction::name) !=
      registered->end()) {
    return refuse(lua, "Function already exists in the library");
  }
  if (registered->size() == kFunctionsMax) {
    return refuse(lua, "too many functions in one library");
  }
  lua_pushlightuserdata(lua, const_cast<char*>(&kRegistered));
  lua_rawget(lua, LUA_REGISTRYINDEX);
  lua_pushlstring(lua, function.name.data(), function.name.size());
  lua_pushvalue(lua, 2);
  lua_rawset(lua, -3);
  registered->push_back(std::move(function));
  return 0;
}

}  // namespace ostraka::script
