// A fiber: a function with its own stack that can be suspended and resumed. It lets a script or a
// long command pause anywhere, even inside library functions that cannot yield.
//
// Threads: one at a time. A suspended frame may keep a thread-local's address. Destroying a
// suspended fiber frees its stack without running destructors, so call leave() only where no
// destructor is pending.
#pragma once

#include <ucontext.h>

#include <csetjmp>
#include <cstddef>

namespace ostraka::base {

class Fiber {
 public:
  using Function = void (*)(void* argument);
  // `function` starts at the first enter() and must never return.
  Fiber(Function function, void* argument);
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Runs the function until it calls leave().
  void enter();
  // Called by the function to return to the caller of enter().
  void leave();

 private:
  struct Context {
    ucontext_t whole = {};
    std::jmp_buf registers = {};
    bool has_registers = false;
  };

  static void switch_context(Context& from, Context& to);
  static void begin(unsigned high, unsigned low);

  Function function_;
  void* argument_;
  char* memory_;  // a guard page, then the stack
  Context inside_;
  Context outside_;
  // State for the sanitizers' fiber annotations.
  [[maybe_unused]] void* fake_stack_ = nullptr;
  [[maybe_unused]] const void* outside_stack_ = nullptr;
  [[maybe_unused]] std::size_t outside_size_ = 0;
  [[maybe_unused]] void* thread_inside_ = nullptr;
  [[maybe_unused]] void* thread_outside_ = nullptr;
};

}  // namespace ostraka::base
