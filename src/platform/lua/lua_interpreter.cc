#include "platform/lua/lua_interpreter.h"

#include "platform/lua/internal/machine.h"

#include <utility>
#include <vector>

namespace ostraka::script {
namespace {

// Idle machines that are kept for reuse, because a new machine must compile scripts again. Several
// exist only if scripts were paused at the same time, as cross-shard scripts are for each command.
constexpr std::size_t kIdleMax = 8;

class LuaInterpreter final : public port::Interpreter {
 public:
  explicit LuaInterpreter(Options options) : options_(std::move(options)) {}

  std::string check(base::ByteView text) override {
    std::unique_ptr<Machine> machine = take();
    std::string error = machine->check(text);
    give_back(std::move(machine));
    return error;
  }

  port::ScriptLibrary inspect(base::ByteView text) override {
    port::ScriptLibrary library;
    std::unique_ptr<Machine> machine = take();
    if (machine->inspect(text, library)) {
      give_back(std::move(machine));
    } else {
      library = {.error = "ERR FUNCTION LOAD timeout: the library takes too long to be loaded",
                 .functions = {}};
    }
    return library;
  }

  std::unique_ptr<port::ScriptRun> begin(const port::ScriptProgram& program,
                                         port::ScriptHost& host) override;

  std::unique_ptr<Machine> take() {
    if (idle_.empty()) {
      return std::make_unique<Machine>(options_);
    }
    std::unique_ptr<Machine> machine = std::move(idle_.back());
    idle_.pop_back();
    return machine;
  }

  void give_back(std::unique_ptr<Machine> machine) {
    if (idle_.size() < kIdleMax) {
      idle_.push_back(std::move(machine));
    }
  }

 private:
  Options options_;
  std::vector<std::unique_ptr<Machine>> idle_;
};

class LuaRun final : public port::ScriptRun {
 public:
  LuaRun(LuaInterpreter& interpreter, std::unique_ptr<Machine> machine)
      : interpreter_(interpreter), machine_(std::move(machine)) {}
  // A machine with an unfinished script cannot be reused.
  ~LuaRun() override {
    if (ended_) {
      interpreter_.give_back(std::move(machine_));
    }
  }

  bool advance() override {
    ended_ = machine_->advance();
    return ended_;
  }
  std::string take_answer() override { return machine_->take_answer(); }

 private:
  LuaInterpreter& interpreter_;
  std::unique_ptr<Machine> machine_;
  bool ended_ = false;
};

std::unique_ptr<port::ScriptRun> LuaInterpreter::begin(const port::ScriptProgram& program,
                                                       port::ScriptHost& host) {
  std::unique_ptr<Machine> machine = take();
  machine->begin(program, host);
  return std::make_unique<LuaRun>(*this, std::move(machine));
}

}  // namespace

std::unique_ptr<port::Interpreter> make_lua_interpreter(Options options) {
  return std::make_unique<LuaInterpreter>(std::move(options));
}

}  // namespace ostraka::script
