#include "base/fiber.h"

#include "base/assert.h"

#include <sys/mman.h>

#include <bit>
#include <cstdint>

#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define OSTRAKA_ASAN 1
#include <sanitizer/common_interface_defs.h>
#endif
#if __has_feature(thread_sanitizer)
#define OSTRAKA_TSAN 1
#include <sanitizer/tsan_interface.h>
#endif
#endif

// With _FORTIFY_SOURCE, the usual name refuses to jump to another stack.
extern "C" [[noreturn]] void unchecked_longjmp(std::jmp_buf to, int value) __asm__("_longjmp");

namespace ostraka::base {
namespace {

// Enough for Lua's own limits (200 nested C calls, each with 8 KiB buffers) plus a state machine
// command. Only pages that are touched take memory.
constexpr std::size_t kStackBytes = std::size_t{8} << 20;
constexpr std::size_t kGuardBytes = std::size_t{64} << 10;

}  // namespace

Fiber::Fiber(Function function, void* argument) : function_(function), argument_(argument) {
  void* const mapped = ::mmap(nullptr, kGuardBytes + kStackBytes, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
  OSTRAKA_ASSERT(mapped != MAP_FAILED, "there is address space for a stack");
  OSTRAKA_ASSERT(::mprotect(mapped, kGuardBytes, PROT_NONE) == 0, "a stack has an end");
  memory_ = static_cast<char*>(mapped);
  OSTRAKA_ASSERT(::getcontext(&inside_.whole) == 0, "getcontext has no reason to fail");
  inside_.whole.uc_stack.ss_sp = memory_ + kGuardBytes;
  inside_.whole.uc_stack.ss_size = kStackBytes;
  inside_.whole.uc_link = nullptr;
  const auto self = reinterpret_cast<std::uintptr_t>(this);
  ::makecontext(&inside_.whole, reinterpret_cast<void (*)()>(&Fiber::begin), 2,
                static_cast<unsigned>(self >> 32U), static_cast<unsigned>(self));
#ifdef OSTRAKA_TSAN
  thread_inside_ = __tsan_create_fiber(0);
#endif
}

Fiber::~Fiber() {
#ifdef OSTRAKA_TSAN
  __tsan_destroy_fiber(thread_inside_);
#endif
  ::munmap(memory_, kGuardBytes + kStackBytes);
}

void Fiber::begin(unsigned high, unsigned low) {
  auto* const self = std::bit_cast<Fiber*>((std::uintptr_t{high} << 32U) | low);
#ifdef OSTRAKA_ASAN
  __sanitizer_finish_switch_fiber(nullptr, &self->outside_stack_, &self->outside_size_);
#endif
  self->function_(self->argument_);
  OSTRAKA_UNREACHABLE("the function of a fiber does not return");
}

// swapcontext() makes a system call for the signal mask, which would double the cost of a script's
// command. The sanitizers cannot follow the cheaper jump.
void Fiber::switch_context(Context& from, Context& to) {
#if defined(OSTRAKA_ASAN) || defined(OSTRAKA_TSAN)
  ::swapcontext(&from.whole, &to.whole);
#else
  from.has_registers = true;
  if (_setjmp(from.registers) != 0) {
    return;
  }
  if (to.has_registers) {
    unchecked_longjmp(to.registers, 1);
  }
  ::setcontext(&to.whole);
#endif
}

void Fiber::enter() {
#ifdef OSTRAKA_TSAN
  thread_outside_ = __tsan_get_current_fiber();
  __tsan_switch_to_fiber(thread_inside_, 0);
#endif
#ifdef OSTRAKA_ASAN
  void* fake_stack = nullptr;
  __sanitizer_start_switch_fiber(&fake_stack, memory_ + kGuardBytes, kStackBytes);
#endif
  switch_context(outside_, inside_);
#ifdef OSTRAKA_ASAN
  __sanitizer_finish_switch_fiber(fake_stack, nullptr, nullptr);
#endif
}

void Fiber::leave() {
#ifdef OSTRAKA_TSAN
  __tsan_switch_to_fiber(thread_outside_, 0);
#endif
#ifdef OSTRAKA_ASAN
  __sanitizer_start_switch_fiber(&fake_stack_, outside_stack_, outside_size_);
#endif
  switch_context(inside_, outside_);
#ifdef OSTRAKA_ASAN
  __sanitizer_finish_switch_fiber(fake_stack_, &outside_stack_, &outside_size_);
#endif
}

}  // namespace ostraka::base
