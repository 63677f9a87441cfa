// A budget for the memory that clients of a node keep busy with what is half done: see README.md.
//
// Threads: one reactor. `executor` and the budget outlive the shares.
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
  // When its client last sent or took anything.
  [[nodiscard]] virtual base::Instant last_progress() = 0;
  // What reserve() refused is reserved now. Called in a turn of its own.
  virtual void on_memory_reserved() = 0;
  // Disconnects the client and frees what it holds, at once. May be called from within hold() of
  // any share.
  virtual void evict_for_memory() = 0;
};

// What one connection holds; given back when it is destroyed.
class MemoryShare {
 public:
  // Up to here nothing is counted.
  static constexpr std::size_t kUncountedBytes = 64U << 10;

  MemoryShare(ClientMemory& memory, MemoryConsumer& consumer);
  ~MemoryShare();
  MemoryShare(const MemoryShare&) = delete;
  MemoryShare& operator=(const MemoryShare&) = delete;

  // The connection holds so much in all. Others, or itself, may be cut for it.
  void hold(std::size_t bytes) {
    const std::size_t counted = bytes > kUncountedBytes ? bytes : 0;
    if (counted != bytes_) {
      change(counted);
    }
  }
  // The same if there is room. False: it waits until on_memory_reserved(), and keeps what it has.
  [[nodiscard]] bool reserve(std::size_t bytes);
  [[nodiscard]] bool waits() const { return wanted_ != 0; }
  // Counted.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  friend class ClientMemory;
  void change(std::size_t counted);

  ClientMemory& memory_;
  MemoryConsumer& consumer_;
  std::uint64_t id_;
  std::size_t bytes_ = 0;
  std::size_t wanted_ = 0;  // not 0: waits for so much in all
};

class ClientMemory {
 public:
  struct Status {
    std::size_t limit_bytes = 0;
    std::size_t used_bytes = 0;
    std::size_t waiting = 0;  // connections that are not read for want of memory
    std::uint64_t cut = 0;    // connections cut for memory since the start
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
  // The one without progress for longest, of those that wait or of the others; null: none.
  [[nodiscard]] MemoryShare* longest_idle(bool waits) const;

  port::Executor& executor_;
  std::size_t limit_;
  std::size_t used_ = 0;
  std::uint64_t evicted_ = 0;
  std::uint64_t last_id_ = 0;
  Shares shares_;                       // that hold something
  std::deque<MemoryShare*> waiting_;    // in the order of asking
  std::unique_ptr<port::Timer> timer_;  // armed while somebody waits
};

}  // namespace ostraka::gateway
