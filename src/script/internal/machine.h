// A state of Lua that is kept warm, and the stack that its scripts run on. One script at a time.
//
// Functions of ours that Lua calls throw its errors as exceptions: destructors run.
#pragma once

#include "port/interpreter.h"
#include "script/internal/compiled_script_cache.h"
#include "script/internal/fiber.h"
#include "script/lua_interpreter.h"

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

  // The machine that a function of ours is called by.
  [[nodiscard]] static Machine& of(lua_State* lua);

  // Empty: the text can be compiled.
  [[nodiscard]] std::string check(base::ByteView text);

  // Runs the text of a library. False: it does not end, and the machine is of no more use.
  [[nodiscard]] bool inspect(base::ByteView text, port::ScriptLibrary& library);

  void begin(const port::ScriptProgram& program, port::ScriptHost& host);
  // True when the script has ended.
  [[nodiscard]] bool advance();
  [[nodiscard]] std::string take_answer() { return std::move(answer_); }

  // For the functions that scripts call.
  [[nodiscard]] port::ScriptHost& host() { return *host_; }
  [[nodiscard]] const Options& options() const { return options_; }
  // Counts work; may pause the script. No destructor may be due in the caller.
  void spend(std::uint32_t steps);
  // Until the next advance(). The same holds.
  void pause() { fiber_.leave(); }

  port::ReplyForm call_form = port::ReplyForm::resp2;  // redis.setresp()
  std::uint64_t random = 0x1234ABCD330E;               // of math.random()
  int log_lines_left = 0;                              // of redis.log()
  // While the text of a library runs: what it has registered.
  std::vector<port::ScriptFunction>* registering = nullptr;
  // Of redis.call(), kept for their memory.
  std::string reply;
  std::vector<base::ByteView> words;

 private:
  // Where the script stood when it failed.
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
  // Pushes the compiled script, or the function of a library. False: answered with the reason.
  [[nodiscard]] bool push_compiled(lua_State* lua);
  [[nodiscard]] bool push_function(lua_State* lua);
  // Pushes the functions by name. False: `error` says why not.
  [[nodiscard]] bool push_library(lua_State* lua, base::ByteView text, std::string& error);
  void answer_failure(lua_State* lua, int status);
  void answer_error(const std::string& text);

  const Options& options_;
  std::size_t used_ = 0;
  std::size_t used_max_;
  lua_State* lua_ = nullptr;
  const port::ScriptProgram* program_ = nullptr;
  port::ScriptHost* host_ = nullptr;
  // inspect()
  base::ByteView inspected_;
  port::ScriptLibrary* inspection_ = nullptr;  // null: a program runs
  std::vector<port::ScriptFunction> registered_;
  std::string answer_;
  ErrorLocation error_location_;
  bool ended_ = true;
  std::int64_t steps_left_ = 0;
  CompiledScriptCache compiled_;
  std::string digest_;  // here, since a library may pause while it is loaded
  Fiber fiber_;
};

}  // namespace ostraka::script
