#include "platform/lua/internal/machine.h"

#include "base/assert.h"
#include "codec/resp/resp_writer.h"
#include "platform/lua/internal/guards.h"
#include "platform/lua/internal/sandbox.h"
#include "platform/lua/internal/string_table.h"
#include "platform/lua/internal/values.h"

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <utility>

namespace ostraka::script {
namespace {

// Instructions between two checks of the step budget.
constexpr int kStepsCounted = 1000;
constexpr std::size_t kNoMemoryLimit = std::numeric_limits<std::size_t>::max();
// If a script grows the heap by more than this, garbage is collected before the next script.
constexpr std::size_t kGarbageKept = std::size_t{8} << 20;
// The number of log lines that one script may write.
constexpr int kLogLinesMax = 100;
constexpr const char* kScriptName = "@user_script";
constexpr const char* kLibraryName = "@user_function";
// Turns that loading a library may take. The reactor is blocked meanwhile.
constexpr int kInspectionTurnsMax = 50;
constexpr std::size_t kSourceShownMax = 256;

int collect(lua_State* lua) {
  lua_gc(lua, LUA_GCCOLLECT, 0);
  return 0;
}

int open_protected(lua_State* lua) {
  check_string_table(lua);
  open_sandbox(lua);
  return 0;
}

// Compiles the text, and pushes a function or an error message.
int load(lua_State* lua, base::ByteView text, const char* name) {
  if (is_bytecode(text)) {
    lua_pushfstring(lua, "%s:1: compiled code is not accepted", name + 1);
    return LUA_ERRSYNTAX;
  }
  return compile(lua, text, name);
}

std::string compile_error(lua_State* lua, int status) {
  if (status == LUA_ERRMEM) {
    return "ERR the script is too large to be compiled";
  }
  std::size_t size = 0;
  const char* const text = lua_tolstring(lua, -1, &size);
  return "ERR Error compiling script (new function): " +
         (text == nullptr ? std::string() : std::string(text, size));
}

// Like Lua's tostring(), but calls no metamethod.
std::string text_of(lua_State* lua, int index) {
  switch (lua_type(lua, index)) {
    case LUA_TSTRING:
    case LUA_TNUMBER: {
      std::size_t size = 0;
      const char* const text = lua_tolstring(lua, index, &size);
      return {text, size};
    }
    case LUA_TBOOLEAN:
      return lua_toboolean(lua, index) != 0 ? "true" : "false";
    default:
      return lua_typename(lua, lua_type(lua, index));
  }
}

// The text of the value that an error was raised with.
std::string error_text(lua_State* lua) {
  if (!lua_istable(lua, -1)) {
    return "ERR " + text_of(lua, -1);
  }
  lua_pushliteral(lua, "err");
  lua_rawget(lua, -2);
  return lua_isstring(lua, -1) != 0 ? text_of(lua, -1) : "ERR unknown error";
}

void push_list(lua_State* lua, std::span<const base::ByteView> words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  int at = 0;
  for (const base::ByteView word : words) {
    lua_pushlstring(lua, word.data(), word.size());
    lua_rawseti(lua, -2, ++at);
  }
}

}  // namespace

Machine::Machine(const Options& options)
    : options_(options),
      used_max_(kNoMemoryLimit),
      compiled_(options),
      fiber_(&Machine::run_scripts, this) {
  lua_ = lua_newstate(&Machine::allocate, this);
  OSTRAKA_ASSERT(lua_ != nullptr, "there is memory for a Lua state");
  const int status = lua_cpcall(lua_, open_protected, nullptr);
  OSTRAKA_ASSERT(status == 0, "the sandbox opens");
  lua_sethook(lua_, &Machine::count, LUA_MASKCOUNT, kStepsCounted);
}

Machine::~Machine() { lua_close(lua_); }

Machine& Machine::of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<Machine*>(self);
}

void* Machine::allocate(void* self, void* block, std::size_t old_size, std::size_t new_size) {
  auto& machine = *static_cast<Machine*>(self);
  if (new_size == 0) {
    std::free(block);
    machine.used_ -= old_size;
    return nullptr;
  }
  // A library can free what its earlier calls have kept, so the budget of one run does not bound a
  // block. Lua's lexer and lua-cjson count the bytes of a string in an int (CVE-2025-46819).
  const bool is_oversized = new_size > machine.options_.memory_bytes_max;
  if (new_size > old_size &&
      (is_oversized || new_size - old_size > machine.used_max_ - machine.used_)) {
    return nullptr;
  }
  void* const moved = std::realloc(block, new_size);
  if (moved != nullptr) {
    machine.used_ = machine.used_ - old_size + new_size;
  }
  return moved;
}

std::string Machine::check(base::ByteView text) {
  OSTRAKA_ASSERT(ended_, "one script at a time");
  std::pair<base::ByteView, std::string> work = {text, {}};
  used_max_ = used_ + options_.memory_bytes_max;
  const int status = lua_cpcall(lua_, &Machine::check_protected, &work);
  used_max_ = kNoMemoryLimit;
  lua_settop(lua_, 0);
  return status == 0 ? std::move(work.second) : "ERR the script is too large to be compiled";
}

int Machine::check_protected(lua_State* lua) {
  auto& [text, error] =
      *static_cast<std::pair<base::ByteView, std::string>*>(lua_touserdata(lua, 1));
  if (const int status = load(lua, text, kScriptName); status != 0) {
    error = compile_error(lua, status);
  }
  return 0;
}

bool Machine::inspect(base::ByteView text, port::ScriptLibrary& library) {
  inspected_ = text;
  inspection_ = &library;
  begin_run();
  for (int turn = 0; turn < kInspectionTurnsMax; ++turn) {
    if (advance()) {
      inspection_ = nullptr;
      return true;
    }
  }
  return false;
}

void Machine::begin(const port::ScriptProgram& program, port::ScriptHost& host) {
  program_ = &program;
  host_ = &host;
  begin_run();
}

void Machine::begin_run() {
  OSTRAKA_ASSERT(ended_, "one script at a time");
  call_form = port::ReplyForm::resp2;
  log_lines_left = kLogLinesMax;
  registering = nullptr;
  answer_.clear();
  error_location_ = {};
  ended_ = false;
}

bool Machine::advance() {
  OSTRAKA_ASSERT(!ended_, "a script has begun");
  steps_left_ = options_.steps_per_turn;
  fiber_.enter();
  return ended_;
}

void Machine::spend(std::uint32_t steps) {
  steps_left_ -= steps;
  if (steps_left_ <= 0) {
    fiber_.leave();
  }
}

void Machine::count(lua_State* lua, lua_Debug* /*event*/) { of(lua).spend(kStepsCounted); }

void Machine::run_scripts(void* self) {
  auto& machine = *static_cast<Machine*>(self);
  while (true) {
    machine.run(machine.lua_);
    machine.ended_ = true;
    machine.fiber_.leave();
  }
}

void Machine::run(lua_State* lua) {
  const std::size_t used_before = used_;
  used_max_ = used_ + options_.memory_bytes_max;
  const int status = lua_cpcall(lua, &Machine::run_protected, this);
  used_max_ = kNoMemoryLimit;
  if (status != 0 && inspection_ != nullptr) {
    inspection_->error = "ERR not enough memory for the library";
  } else if (status != 0) {
    answer_error(status == LUA_ERRMEM ? "ERR not enough memory for the script"
                                      : "ERR the script could not be run");
  }
  lua_settop(lua, 0);
  if (used_ > used_before + kGarbageKept) {
    static_cast<void>(lua_cpcall(lua, collect, nullptr));  // not expected to fail
  }
}

int Machine::run_protected(lua_State* lua) {
  auto& machine = *static_cast<Machine*>(lua_touserdata(lua, 1));
  lua_settop(lua, 0);
  lua_pushcfunction(lua, &Machine::record_error_location);
  if (machine.inspection_ != nullptr) {
    static_cast<void>(machine.push_library(lua, machine.inspected_, machine.inspection_->error));
    return 0;
  }
  const port::ScriptProgram& program = *machine.program_;
  int arguments = 0;
  if (program.function.empty()) {
    push_list(lua, program.keys);
    set_global(lua, "KEYS");
    push_list(lua, program.arguments);
    set_global(lua, "ARGV");
    if (!machine.push_compiled(lua)) {
      return 0;
    }
  } else {
    if (!machine.push_function(lua)) {
      return 0;
    }
    push_list(lua, program.keys);
    push_list(lua, program.arguments);
    arguments = 2;
  }
  const int status = lua_pcall(lua, arguments, 1, 1);
  if (status != 0) {
    machine.answer_failure(lua, status);
    return 0;
  }
  const AnswerForm form{.client = program.form,
                        .script = machine.call_form,
                        .bytes_max = machine.options_.answer_bytes_max};
  if (!write_answer(lua, form, machine.answer_)) {
    machine.answer_error("ERR the answer of the script is too large");
  }
  return 0;
}

bool Machine::push_compiled(lua_State* lua) {
  digest_ = program_->digest;
  if (compiled_.push(lua, digest_)) {
    return true;
  }
  const int status = load(lua, program_->text, kScriptName);
  if (status != 0) {
    answer_error(compile_error(lua, status));
    return false;
  }
  compiled_.keep(lua, digest_, program_->text.size());
  return true;
}

bool Machine::push_function(lua_State* lua) {
  digest_ = "library ";
  digest_ += program_->digest;
  if (!compiled_.push(lua, digest_)) {
    std::string error;
    if (!push_library(lua, program_->text, error)) {
      answer_error(error);
      return false;
    }
    compiled_.keep(lua, digest_, program_->text.size());
  }
  lua_pushlstring(lua, program_->function.data(), program_->function.size());
  lua_rawget(lua, -2);
  lua_remove(lua, -2);
  if (lua_isfunction(lua, -1)) {
    return true;
  }
  answer_error("ERR Function not found");
  return false;
}

bool Machine::push_library(lua_State* lua, base::ByteView text, std::string& error) {
  const int loaded = load(lua, text, kLibraryName);
  if (loaded != 0) {
    error = loaded == LUA_ERRMEM ? "ERR the library is too large to be compiled"
                                 : "ERR Error compiling function: " + text_of(lua, -1);
    return false;
  }
  use_library_globals(lua);
  lua_newtable(lua);
  lua_pushvalue(lua, -1);
  set_registered(lua);
  lua_insert(lua, -2);
  registered_.clear();
  registering = &registered_;
  const int status = lua_pcall(lua, 0, 0, 1);
  registering = nullptr;
  if (status != 0) {
    error = "ERR Error registering functions: " +
            (status == LUA_ERRMEM ? "not enough memory" : error_text(lua));
    return false;
  }
  if (registered_.empty()) {
    error = "ERR No functions registered";
    return false;
  }
  if (inspection_ != nullptr) {
    inspection_->functions = std::move(registered_);
  }
  return true;
}

// The error handler. Lua calls it before unwinding, so the call stack is still available.
int Machine::record_error_location(lua_State* lua) {
  lua_Debug at = {};
  ErrorLocation& place = of(lua).error_location_;
  place = {};
  if (lua_getstack(lua, 1, &at) == 0) {
    return 1;
  }
  lua_getinfo(lua, "Sl", &at);
  if (*at.what == 'C') {
    if (lua_getstack(lua, 2, &at) == 0) {
      return 1;
    }
    lua_getinfo(lua, "Sl", &at);
  }
  place.source = base::ByteView(at.source).substr(0, kSourceShownMax);
  place.line = at.currentline;
  return 1;
}

void Machine::answer_failure(lua_State* lua, int status) {
  std::string text;
  if (status == LUA_ERRMEM) {
    text = "ERR the script needs more than " + std::to_string(options_.memory_bytes_max >> 20U) +
           " MiB of memory";
  } else if (status != LUA_ERRRUN && status != LUA_ERRERR) {
    text = "ERR the script could not be run";
  } else {
    text = error_text(lua);
  }
  text.append(" script: ")
      .append(program_->function.empty() ? program_->digest : program_->function);
  if (!error_location_.source.empty()) {
    text.append(", on " + error_location_.source + ":" + std::to_string(error_location_.line) +
                ".");
  }
  answer_error(text);
}

void Machine::answer_error(const std::string& text) {
  answer_.clear();
  codec::RespWriter(answer_, codec::RespProtocol::resp2).error(text);
}

}  // namespace ostraka::script
