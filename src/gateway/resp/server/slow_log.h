// The commands that took longest, for SLOWLOG: the newest ones, within two bounds.
//
// Threads: the server's reactor.
#pragma once

#include "gateway/resp/command_table.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::gateway::resp {

// The words as SLOWLOG GET gives them: an array of 32 of up to 128 bytes at most, without
// passwords, which says how much is missing. Encoded for either protocol.
[[nodiscard]] std::string slow_log_arguments(Arguments args);

// A request, kept until its command has its answer: whether the log wants it is known only then.
class SlowLogRequest {
 public:
  // `raw`: the request as it came, whose words are `words`.
  void keep(base::ByteView raw, Arguments args) {
    is_complete_ = raw.size() <= kRawRequestBytesMax;
    if (is_complete_) {
      text_.assign(raw);
    } else {
      text_ = slow_log_arguments(args);
    }
  }
  void clear() {
    if (is_complete_) {
      text_.clear();
    } else {
      text_ = std::string();  // may be long
      is_complete_ = true;
    }
  }
  [[nodiscard]] bool empty() const { return text_.empty(); }
  // Empty when it was too long for that.
  [[nodiscard]] base::ByteView raw_request() const {
    return is_complete_ ? text_ : base::ByteView();
  }
  // As slow_log_arguments() gives them.
  [[nodiscard]] std::string args() const;

 private:
  // Every command in flight holds so much.
  static constexpr std::size_t kRawRequestBytesMax = 512;

  std::string text_;
  bool is_complete_ = true;  // as it came; else its words
};

class SlowLog {
 public:
  struct Entry {
    std::int64_t unix_seconds = 0;
    std::int64_t microseconds = 0;
    std::string args = {};  // slow_log_arguments()
    std::string address = {};
    std::string name = {};  // of the client
    std::uint64_t id = 0;   // given by add()
  };
  // Whatever the number of entries.
  static constexpr std::size_t kBytesMax = 4U << 20;

  // The oldest ones go when there are more than `entries_max`.
  void add(Entry entry, std::size_t entries_max);
  void clear();
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // the newest first

 private:
  void drop_oldest();

  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  std::uint64_t next_id_ = 0;
};

}  // namespace ostraka::gateway::resp
