// When and how often the keys of a cache were used, by key hash. Approximate, and not replicated.
//
// The table is set-associative and grows with the keys, up to 32 MiB. A full set forgets its
// coldest key, and a key without a cell counts as colder than all others. Time is counted in
// accesses, so an idle cache forgets nothing. Threads: the shard's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <vector>

namespace ostraka::kv {

class AccessTable {
 public:
  enum class Order : bool { recency, frequency };
  // Keys with a higher value are evicted first.
  using Coldness = std::uint32_t;
  static constexpr Coldness kUnknown = std::numeric_limits<Coldness>::max();

  void set_order(Order order) { order_ = order; }
  void touch(std::uint64_t hash);
  void forget(std::uint64_t hash);
  void clear();

  [[nodiscard]] Coldness coldness_of(std::uint64_t hash) const;
  // Estimates the coldness that the coldest `fraction` of a cache with `keys` keys reaches.
  [[nodiscard]] Coldness threshold(double fraction, std::uint64_t keys);

 private:
  struct Cell {
    std::uint32_t tag = 0;  // of the hash; 0: the cell is free
    std::uint32_t count : 6 = 0;
    std::uint32_t time : 26 = 0;
  };

  [[nodiscard]] std::size_t set_begin(std::uint32_t tag) const;
  // The index of the key's cell, or the table's size.
  [[nodiscard]] std::size_t find(std::uint32_t tag) const;
  // A free cell of the tag's set, which may cost another key its cell.
  [[nodiscard]] Cell& claim(std::uint32_t tag);
  [[nodiscard]] std::uint32_t count_of(const Cell& cell) const;
  [[nodiscard]] Coldness coldness_of(const Cell& cell) const;
  void grow();

  Order order_ = Order::recency;
  std::vector<Cell> cells_;
  std::size_t used_ = 0;
  std::uint32_t time_ = 0;
  std::size_t touches_ = 0;      // since time_ advanced
  std::size_t sample_from_ = 0;  // rotates, so that estimates use different cells
};

}  // namespace ostraka::kv
