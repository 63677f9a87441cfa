// Interning of long Lua strings by a hash of all their bytes.
//
// Lua 5.1 interns every string but hashes at most 32 of its bytes. Strings that differ only in the
// other bytes share one hash chain, so reading n similar JSON documents takes n^2 comparisons. The
// linker redirects Lua's interning function to string_table.cc (--wrap in cmake/external.cmake).
// docs/design/0032 explains the choice.
#pragma once

#include <lua.hpp>

#include <cstdint>

namespace ostraka::script {

// Asserts that the linked Lua has the memory layout that string_table.cc expects, and that the
// redirection is in effect. Call it in protected mode, before the state interns a long string.
void check_string_table(lua_State* lua);

// The hash under which the string at this stack index is interned.
[[nodiscard]] std::uint32_t interned_hash(lua_State* lua, int index);

}  // namespace ostraka::script
