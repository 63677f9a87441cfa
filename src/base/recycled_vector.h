// A vector whose clear() keeps the element objects, so that their capacity is reused and the steady
// state allocates nothing.
//
// T must have reset(). References stay valid until the next add(). Threads: none.
#pragma once

#include "base/assert.h"

#include <cstddef>
#include <span>
#include <vector>

namespace ostraka::base {

template <typename T>
class RecycledVector {
 public:
  // Appends an element in its reset state.
  T& add() {
    if (size_ == items_.size()) {
      items_.emplace_back();
    } else {
      items_[size_].reset();
    }
    return items_[size_++];
  }
  void clear() { size_ = 0; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  T& operator[](std::size_t i) {
    OSTRAKA_ASSERT(i < size_, "index outside the vector");
    return items_[i];
  }
  const T& operator[](std::size_t i) const {
    OSTRAKA_ASSERT(i < size_, "index outside the vector");
    return items_[i];
  }
  [[nodiscard]] std::span<T> items() { return {items_.data(), size_}; }
  [[nodiscard]] std::span<const T> items() const { return {items_.data(), size_}; }
  auto begin() { return items().begin(); }
  auto end() { return items().end(); }
  auto begin() const { return items().begin(); }
  auto end() const { return items().end(); }

 private:
  std::vector<T> items_;
  std::size_t size_ = 0;
};

}  // namespace ostraka::base
