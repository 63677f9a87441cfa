// The most recent slow commands, for SLOWLOG, bounded by count and by size.
//
// Threads: the server's reactor.
#pragma once

#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::gateway::resp {

// Packs what the log keeps of a request: at most 32 arguments of at most 128 bytes each, without
// passwords. It formats nothing, because between regions every write is slow and few are read.
[[nodiscard]] std::string slow_log_arguments(Arguments args);
// Writes packed arguments as SLOWLOG GET returns them, with notes on what was truncated.
void write_slow_log_arguments(base::ByteView packed, codec::RespWriter& reply);

// A request that is kept until its reply, because only then is it known whether it was slow.
class SlowLogRequest {
 public:
  // `raw` is the request as received; `args` are its parsed arguments.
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
      text_ = std::string();  // frees a possibly large buffer
      is_complete_ = true;
    }
  }
  [[nodiscard]] bool empty() const { return text_.empty(); }
  // Empty if the request was too long to keep.
  [[nodiscard]] base::ByteView raw_request() const {
    return is_complete_ ? text_ : base::ByteView();
  }
  // In the format of slow_log_arguments().
  [[nodiscard]] std::string args() const;

 private:
  // Small, because every command in flight may hold this much.
  static constexpr std::size_t kRawRequestBytesMax = 512;

  std::string text_;
  bool is_complete_ = true;  // true: the raw request; false: only its arguments
};

class SlowLog {
 public:
  struct Entry {
    std::int64_t unix_seconds = 0;
    std::int64_t microseconds = 0;
    std::string args = {};  // slow_log_arguments()
    std::string address = {};
    std::string name = {};  // of the client
    CommandId command = CommandId::get;
    std::uint32_t database = 0;
    std::uint64_t id = 0;  // assigned by add()
  };
  // Applies in addition to the limit on the number of entries.
  static constexpr std::size_t kBytesMax = 4U << 20;

  // Drops the oldest entries beyond `entries_max`.
  void add(Entry entry, std::size_t entries_max);
  void clear();
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // newest first

 private:
  void drop_oldest();

  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  std::uint64_t next_id_ = 0;
};

}  // namespace ostraka::gateway::resp
