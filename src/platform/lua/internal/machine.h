// A reusable Lua state and the fiber that its scripts run on. Runs one script at a time.
//
// Lua errors are C++ exceptions, so destructors run in the C++ functions that Lua calls.
#pragma once

#include "base/fiber.h"
#include "platform/lua/internal/compiled_script_cache.h"
#include "platform/lua/lua_interpreter.h"
#include "port/interpreter.h"

#include <lua.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::script {

class Machine {
 public:
  explicit Machine(const Options& options);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  // The machine that owns this Lua state.
  [[nodiscard]] static Machine& of(lua_State* lua);

  // Returns the compile error, or an empty string.
  [[nodiscard]] std::string check(base::ByteView text);

  // Runs a library's code. Returns false if it does not finish; the machine is then unusable.
  [[nodiscard]] bool inspect(base::ByteView text, port::ScriptLibrary& library);

  void begin(const port::ScriptProgram& program, port::ScriptHost& host);
  // True when the script has ended.
  [[nodiscard]] bool advance();
  [[nodiscard]] std::string take_answer() { return std::move(answer_); }

  // For the functions that scripts call.
  [[nodiscard]] port::ScriptHost& host() { return *host_; }
  [[nodiscard]] const Options& options() const { return options_; }
  // Charges steps to the script, which may pause it. The caller must have no pending destructor.
  void spend(std::uint32_t steps);
  // Pauses until the next advance(). The caller must have no pending destructor.
  void pause() { fiber_.leave(); }

  port::ReplyForm call_form = port::ReplyForm::resp2;  // redis.setresp()
  std::uint64_t random = 0x1234ABCD330E;               // of math.random()
  int log_lines_left = 0;                              // of redis.log()
  // While a library is loading: the functions that it has registered.
  std::vector<port::ScriptFunction>* registering = nullptr;
  // Buffers of redis.call(), reused to avoid allocations.
  std::string reply;
  std::vector<base::ByteView> words;

 private:
  // Where in the script an error was raised.
  struct ErrorLocation {
    std::string source;
    int line = -1;
  };

  static void* allocate(void* self, void* block, std::size_t old_size, std::size_t new_size);
  static void run_scripts(void* self);
  static int run_protected(lua_State* lua);
  static int check_protected(lua_State* lua);
  static int record_error_location(lua_State* lua);
  static void count(lua_State* lua, lua_Debug* event);

  void run(lua_State* lua);
  void begin_run();
  // Pushes the compiled script or library function. On failure, answers with the error and returns
  // false.
  [[nodiscard]] bool push_compiled(lua_State* lua);
  [[nodiscard]] bool push_function(lua_State* lua);
  // Pushes a table of the library's functions by name. On failure, sets `error` and returns false.
  [[nodiscard]] bool push_library(lua_State* lua, base::ByteView text, std::string& error);
  void answer_failure(lua_State* lua, int status);
  void answer_error(const std::string& text);

  const Options& options_;
  std::size_t used_ = 0;
  std::size_t used_max_;
  lua_State* lua_ = nullptr;
  const port::ScriptProgram* program_ = nullptr;
  port::ScriptHost* host_ = nullptr;
  // State of inspect().
  base::ByteView inspected_;
  port::ScriptLibrary* inspection_ = nullptr;  // null while a script runs
  std::vector<port::ScriptFunction> registered_;
  std::string answer_;
  ErrorLocation error_location_;
  bool ended_ = true;
  std::int64_t steps_left_ = 0;
  CompiledScriptCache compiled_;
  std::string digest_;  // a member, because loading a library may pause
  base::Fiber fiber_;
};

}  // namespace ostraka::script
