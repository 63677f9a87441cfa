// A node-wide budget for the memory that clients occupy with partial requests, unread replies and
// queued transactions. See README.md.
//
// Threads: one reactor. `executor` and the budget must outlive the shares.
#pragma once

#include "base/time.h"
#include "port/executor.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

namespace ostraka::gateway {

class ClientMemory;

// A connection, as the budget sees it.
class MemoryConsumer {
 public:
  MemoryConsumer() = default;
  MemoryConsumer(const MemoryConsumer&) = delete;
  MemoryConsumer& operator=(const MemoryConsumer&) = delete;
  virtual ~MemoryConsumer() = default;
  // When the client last sent or read any bytes.
  [[nodiscard]] virtual base::Instant last_progress() = 0;
  // A reservation that reserve() refused has been granted. Called in a separate turn.
  virtual void on_memory_reserved() = 0;
  // Disconnects the client and frees its memory at once. May be called from within hold() of any
  // share.
  virtual void evict_for_memory() = 0;
};

// The memory of one connection; released on destruction.
class MemoryShare {
 public:
  // Usage up to this size is not counted.
  static constexpr std::size_t kUncountedBytes = 64U << 10;

  MemoryShare(ClientMemory& memory, MemoryConsumer& consumer);
  ~MemoryShare();
  MemoryShare(const MemoryShare&) = delete;
  MemoryShare& operator=(const MemoryShare&) = delete;

  // Sets the connection's total usage. May evict this connection or others.
  void hold(std::size_t bytes) {
    const std::size_t counted = bytes > kUncountedBytes ? bytes : 0;
    if (counted != bytes_) {
      change(counted);
    }
  }
  // Like hold(), but only if there is room. If it returns false, the connection keeps its current
  // memory and waits for on_memory_reserved().
  [[nodiscard]] bool reserve(std::size_t bytes);
  [[nodiscard]] bool waits() const { return wanted_ != 0; }
  // The usage that counts against the budget.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  friend class ClientMemory;
  void change(std::size_t counted);

  ClientMemory& memory_;
  MemoryConsumer& consumer_;
  std::uint64_t id_;
  std::size_t bytes_ = 0;
  std::size_t wanted_ = 0;  // if nonzero, the total that the connection waits for
};

class ClientMemory {
 public:
  struct Status {
    std::size_t limit_bytes = 0;
    std::size_t used_bytes = 0;
    std::size_t waiting = 0;    // connections that are not being read for lack of memory
    std::uint64_t evicted = 0;  // connections evicted since the start
  };

  ClientMemory(port::Executor& executor, std::size_t limit_bytes);
  ~ClientMemory();
  ClientMemory(const ClientMemory&) = delete;
  ClientMemory& operator=(const ClientMemory&) = delete;

  [[nodiscard]] bool is_full() const { return used_ >= limit_; }
  [[nodiscard]] Status status() const;

 private:
  friend class MemoryShare;
  using Shares = std::map<std::uint64_t, MemoryShare*>;

  [[nodiscard]] bool has_room(const MemoryShare& share, std::size_t bytes) const;
  void set(MemoryShare& share, std::size_t bytes);
  void wait(MemoryShare& share, std::size_t bytes);
  void forget(MemoryShare& share);
  void make_room();
  void serve_waiting();
  void reclaim();
  void evict(MemoryShare& share);
  // The longest-idle share among those that wait (or do not wait) for memory; null if none.
  [[nodiscard]] MemoryShare* longest_idle(bool waits) const;

  port::Executor& executor_;
  std::size_t limit_;
  std::size_t used_ = 0;
  std::uint64_t evicted_ = 0;
  std::uint64_t last_id_ = 0;
  Shares shares_;                       // the shares that hold memory
  std::deque<MemoryShare*> waiting_;    // in order of request
  std::unique_ptr<port::Timer> timer_;  // armed while any share waits
};

}  // namespace ostraka::gateway
