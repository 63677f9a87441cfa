// Writes that are only tried: a layer of their own over what waits for the engine.
//
// During a turn `pending` is the overlay's and the other layers move down by one. So operations
// work as always, and none of them asks whether it is tried. Threads: the shard's reactor.
#pragma once

#include "kv/state/shard_state.h"

#include <cstdint>
#include <memory>

namespace ostraka::kv {

// Of keys that a transaction has written and not committed: above every index, and the same each
// time that it looks, so that its own guards hold.
inline constexpr model::LogIndex kDryRunVersion{std::uint64_t{1} << 61};

class Overlay {
 public:
  explicit Overlay(ShardState& state);

  // As long as it lives, operations see the overlay and write into it, at this log time. Nobody is
  // told of changes, and a read that is under way does not notice.
  class Scope {
   public:
    Scope(Overlay& overlay, base::WallTime log_time);
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    ~Scope();

   private:
    Overlay& overlay_;
    const ShardState::Observers observers_;
  };

 private:
  void exchange();

  ShardState& state_;
  // What is exchanged with that of the state.
  Pending pending_;
  Elements::DryRunWrites elements_;
  Orphans orphans_;
  Keyspaces keyspaces_;
  std::unique_ptr<port::WriteBatch> batch_;  // of flushes; nobody writes it
  std::int64_t expiry_min_;
  std::uint64_t expired_keys_ = 0;
  base::WallTime log_time_;
};

}  // namespace ostraka::kv
