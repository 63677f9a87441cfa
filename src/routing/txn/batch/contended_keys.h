// Remembers for a short time on which keys a node's transactions have met each other.
//
// The table has a fixed size, so a key can be forgotten early. Its next transaction then only
// conflicts again. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/hash.h"
#include "base/time.h"
#include "model/ids.h"

#include <array>
#include <cstdint>

namespace ostraka::txn {

class ContendedKeys {
 public:
  explicit ContendedKeys(base::Duration memory) : memory_(memory) {}

  [[nodiscard]] static std::uint64_t hash_of(model::KeyspaceId keyspace, base::ByteView key) {
    return base::hash64(key) + keyspace.value();
  }

  void add(std::uint64_t hash, base::Instant now) {
    last_expiry_ = now + memory_;
    slots_[hash % slots_.size()] = {.hash = hash, .expiry = last_expiry_};
  }
  [[nodiscard]] bool contains(model::KeyspaceId keyspace, base::ByteView key,
                              base::Instant now) const {
    if (now >= last_expiry_) {
      return false;  // saves the hash
    }
    const std::uint64_t hash = hash_of(keyspace, key);
    const Slot& slot = slots_[hash % slots_.size()];
    return slot.hash == hash && now < slot.expiry;
  }

 private:
  struct Slot {
    // Compared in full. With the index alone, rare conflicts would mark a key of most pipelines.
    std::uint64_t hash = 0;
    base::Instant expiry;
  };

  base::Duration memory_;
  std::array<Slot, 1024> slots_{};
  base::Instant last_expiry_;
};

}  // namespace ostraka::txn
