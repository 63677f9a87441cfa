ostraka_module(
  NAME platform/lua
  LAYER 2
  SOURCES
    internal/compiled_script_cache.cc
    internal/guards.cc
    internal/json.cc
    internal/library_functions.cc
    internal/machine.cc
    internal/message_pack.cc
    internal/pattern.cc
    internal/redis_library.cc
    internal/sandbox.cc
    internal/string_search.cc
    internal/string_table.cc
    internal/struct_pack.cc
    internal/values.cc
    lua_interpreter.cc
  HEADERS
    lua_interpreter.h
  INTERNAL_HEADERS
    internal/compiled_script_cache.h
    internal/guards.h
    internal/machine.h
    internal/pattern.h
    internal/sandbox.h
    internal/string_table.h
    internal/values.h
  DEPS base port codec
  EXTERNAL lua::lua
  TESTS
    guards_test.cc
    lua_interpreter_test.cc
    pattern_test.cc
    string_table_test.cc)
