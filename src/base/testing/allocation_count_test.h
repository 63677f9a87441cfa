// Counts the allocations of a test program by replacing the global allocator. Include it in only
// one file of the program, named allocation_test.cc. Such files are not built under TSan, which
// also replaces the allocator.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <new>

namespace ostraka::base::testing {

// Allocations since the program started. Tests compare two readings.
inline std::size_t g_allocations = 0;

}  // namespace ostraka::base::testing

// If GCC inlines these, it reports that malloc() and operator delete do not match.
[[gnu::noinline]] void* operator new(std::size_t size) {
  ++ostraka::base::testing::g_allocations;
  if (void* block = std::malloc(size == 0 ? 1 : size); block != nullptr) {
    return block;
  }
  std::abort();
}
// Replaced too, or a block from the library's allocator would be freed by this allocator.
void* operator new(std::size_t size, const std::nothrow_t& /*tag*/) noexcept {
  return operator new(size);
}
[[gnu::noinline]] void operator delete(void* block) noexcept { std::free(block); }
[[gnu::noinline]] void operator delete(void* block, std::size_t) noexcept { std::free(block); }
