// What makes a change of a record durable: a stream of its own in the node's log, whose syncs it
// shares with the shards. All changes of a turn are one entry.
//
// Entries stay in memory until a checkpoint has them. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "port/log_store.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

// The index of an entry. They become durable in order; 0 is always.
using Ticket = std::uint64_t;

struct Change {
  // Numbers are stored: never re-used.
  enum class Kind : std::uint8_t { record = 1, definition = 2, drop = 3 };

  Kind kind = Kind::record;
  model::KeyspaceId keyspace;
  base::ByteView key = {};
  base::ByteView value = {};  // of a record empty: it goes
  // So that replay reads nothing: the old record's hash xor the new one's, and its due_of().
  std::uint64_t flips = 0;
  std::uint64_t due_before = 0;
};

// Appends those of an entry. Errors: corruption, format_unknown.
[[nodiscard]] base::Status read_changes(base::ByteView entry, std::vector<Change>& changes);

class Journal final : public port::DurableListener {
 public:
  struct Entry {
    Ticket ticket = 0;
    base::Buffer bytes;
  };

  Journal(port::LogStore& log, std::function<void()> on_more_durable);

  // Blocks (start-up). Errors: those of the log.
  [[nodiscard]] base::Status open();
  // Before anything is added: the engine has seen entries up to this one.
  void begin_after(Ticket ticket);
  Ticket add(const Change& change);
  // What was added goes to the log.
  void seal();
  void drop_up_to(Ticket ticket);

  // In order.
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }
  [[nodiscard]] Ticket last() const { return open_.empty() ? sealed_ : sealed_ + 1; }
  [[nodiscard]] Ticket durable() const { return durable_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_full() const { return is_full_; }

  void on_durable(std::uint64_t cookie) override;
  void on_space(bool full) override { is_full_ = full; }

 private:
  port::LogStore& log_;
  std::function<void()> on_more_durable_;
  std::deque<Entry> entries_;
  std::string open_;
  Ticket sealed_ = 0;
  Ticket durable_ = 0;
  std::size_t bytes_ = 0;  // of entries_
  bool is_attached_ = false;
  bool is_full_ = false;
};

}  // namespace ostraka::leaderless
