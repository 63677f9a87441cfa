// A node's view of all entries, its digest, and the deltas that it sends in reply to a digest: both
// reconciliation methods as pure functions.
//
// Owners, keys and each owner's versions count from 1. Every update takes its owner's next version.
// Lengths are in bytes. Threads: none.
#pragma once

#include "base/prng.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ostraka::lab::reconciliation_detail {

enum class Method : std::uint8_t {  // in parameter order
  precise_oldest,
  precise_newest,
  scuttle_breadth,
  scuttle_depth,
  scuttle_gaps,  // deliberately wrong: newest first, although the digest is a maximum
};

[[nodiscard]] constexpr bool is_precise(Method method) { return method <= Method::precise_newest; }

// A digest line: the known version of an entry, or (key 0) an owner's highest version.
struct Known {
  std::int64_t owner = 0;
  std::int64_t key = 0;
  std::int64_t version = 0;
};

struct Delta {
  std::int64_t owner = 0;
  std::int64_t key = 0;
  std::int64_t version = 0;
  std::int64_t written = 0;  // write time in ms
};

inline constexpr std::int64_t kHeaderBytes = 20;
[[nodiscard]] std::int64_t digest_bytes(Method method, std::size_t lines);
[[nodiscard]] std::int64_t deltas_bytes(std::size_t deltas, std::int64_t value_bytes);

class KnownEntries {
 public:
  KnownEntries(std::int64_t owners, std::int64_t keys);
  // The owner itself changes an entry.
  Delta update(std::int64_t owner, std::int64_t key, std::int64_t written);
  // Returns false if the known version is at least as new.
  bool take(const Delta& delta);
  [[nodiscard]] std::int64_t version(std::int64_t owner, std::int64_t key) const;
  [[nodiscard]] std::int64_t highest(std::int64_t owner) const;
  [[nodiscard]] std::vector<Delta> all() const;

  // As many owners as fit into `bytes_max`, at least one, from `first` on.
  [[nodiscard]] std::vector<Known> digest(Method method, std::int64_t first,
                                          std::int64_t bytes_max) const;
  // The digest restricted to the owners in `other`.
  [[nodiscard]] std::vector<Known> answer(Method method, const std::vector<Known>& other) const;
  // The local entries that are newer than the digest.
  [[nodiscard]] std::vector<Delta> newer_than(const std::vector<Known>& digest) const;
  // Whether the digest has anything newer than the local state.
  [[nodiscard]] bool lacks(const std::vector<Known>& digest) const;

 private:
  [[nodiscard]] Delta& at(std::int64_t owner, std::int64_t key);
  [[nodiscard]] const Delta& at(std::int64_t owner, std::int64_t key) const;
  void describe(Method method, std::int64_t owner, std::vector<Known>& lines) const;

  std::int64_t owners_;
  std::int64_t keys_;
  std::vector<Delta> entries_;  // by owner, then key; version 0 = not known
};

// The `count` highest-priority deltas. Ties are broken at random.
[[nodiscard]] std::vector<Delta> choose(Method method, std::vector<Delta> deltas, std::size_t count,
                                        base::Prng& prng);

// How many deltas fit into a message.
[[nodiscard]] std::size_t deltas_max(std::int64_t bytes_max, std::int64_t value_bytes);

}  // namespace ostraka::lab::reconciliation_detail
