// The journal makes record changes durable. It is a separate stream in the node's write-ahead log,
// and shares syncs with the shards. All changes of one reactor turn form one entry.
//
// Entries stay in memory until a checkpoint covers them. Threads: one reactor.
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

// The index of an entry. Entries become durable in order, and 0 is always durable.
using Ticket = std::uint64_t;

struct Change {
  // The numbers are stored on disk and are never reused.
  enum class Kind : std::uint8_t { record = 1, definition = 2, drop = 3 };

  Kind kind = Kind::record;
  model::KeyspaceId keyspace;
  base::ByteView key = {};
  base::ByteView value = {};  // for a record, empty means deletion
  // The XOR of the old and new record hashes, and the old due_of(), so that replay reads nothing.
  std::uint64_t flips = 0;
  std::uint64_t due_before = 0;
};

// Appends the changes of an entry. Errors: corruption, format_unknown.
[[nodiscard]] base::Status read_changes(base::ByteView entry, std::vector<Change>& changes);

class Journal final : public port::DurableListener {
 public:
  struct Entry {
    Ticket ticket = 0;
    base::Buffer bytes;
  };

  Journal(port::LogStore& log, std::function<void()> on_more_durable);

  // Blocks; for start-up. Errors: those of the log.
  [[nodiscard]] base::Status open();
  // Call before add(): the engine has applied the entries up to this ticket.
  void begin_after(Ticket ticket);
  Ticket add(const Change& change);
  // Appends the added changes to the log.
  void seal();
  void drop_up_to(Ticket ticket);

  // In ticket order.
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
  std::size_t bytes_ = 0;  // total size of entries_
  bool is_attached_ = false;
  bool is_full_ = false;
};

}  // namespace ostraka::leaderless
