// The Lua sandbox: the globals and libraries that scripts can use.
#pragma once

#include <lua.hpp>

namespace ostraka::script {

// Creates the read-only globals of a new state. set_global() adds KEYS and ARGV for each run.
void open_sandbox(lua_State* lua);
// Makes the value on top of the stack a global that scripts can read.
void set_global(lua_State* lua, const char* name);

// Gives the function on top of the stack the globals of function libraries: no KEYS or ARGV, but
// redis.register_function().
void use_library_globals(lua_State* lua);
// Pops a table and makes it the target of later redis.register_function() calls.
void set_registered(lua_State* lua);

// Replaces the pattern-matching functions in the table on top of the stack (string_search.cc).
void replace_searches(lua_State* lua);

// Libraries; each leaves its table on the stack.
int open_redis(lua_State* lua);         // redis_library.cc
int register_function(lua_State* lua);  // library_functions.cc
int open_json(lua_State* lua);          // json.cc
int open_message_pack(lua_State* lua);  // message_pack.cc
int open_struct(lua_State* lua);        // struct_pack.cc

// True for tables of the sandbox. Leaves the stack as it was.
[[nodiscard]] bool is_protected(lua_State* lua, int index);
// Raises "Attempt to modify a readonly table" without a script position, as Redis does.
int refuse_change(lua_State* lua);

}  // namespace ostraka::script
