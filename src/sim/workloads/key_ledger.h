// Tracks which keys a database must contain and may contain during a long command that runs
// concurrently with writes and FLUSHDB. A write or flush with an unknown outcome may take effect at
// any later time. Every change to the database must be reported to the ledger. Threads: one.
#pragma once

#include "sim/client.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace ostraka::sim::internal {

class KeyLedger {
 public:
  using Time = std::uint64_t;  // logical time: counts reported events

  // What was known when a command began.
  struct Before {
    Time at = 0;
    Time flushed = 0;  // all writes that had ended by then are gone
    std::set<std::string> there;
  };

  [[nodiscard]] Time begin_write(const std::string& key) {
    ++keys_[key].open;
    return ++now_;
  }
  void end_write(const std::string& key, Time began, Outcome outcome) {
    Key& known = keys_[key];
    known.open -= outcome == Outcome::unknown ? 0 : 1;
    if (outcome == Outcome::ok) {
      known.began = std::max(known.began, began);
      known.ended = ++now_;
    }
  }
  [[nodiscard]] Time begin_flush() {
    ++flushes_open_;
    return ++now_;
  }
  void end_flush(Time began, Outcome outcome) {
    flushes_open_ -= outcome == Outcome::unknown ? 0 : 1;
    if (outcome == Outcome::ok) {
      flush_began_ = std::max(flush_began_, began);
      flush_ended_ = ++now_;
    }
  }

  // Whether no flush can have removed anything since then.
  [[nodiscard]] bool is_kept_since(Time time) const {
    return flushes_open_ == 0 && flush_ended_ < time;
  }
  [[nodiscard]] Before begin_read() {
    Before before{.at = ++now_, .flushed = flush_began_, .there = {}};
    for (const auto& [key, known] : keys_) {
      if (is_kept_since(known.began)) {
        before.there.insert(key);
      }
    }
    return before;
  }
  // Keys that existed throughout the command so far.
  [[nodiscard]] std::set<std::string> certain(const Before& before) const {
    return is_kept_since(before.at) ? before.there : std::set<std::string>();
  }
  // Keys that may have existed at some point during the command.
  [[nodiscard]] std::set<std::string> possible(const Before& before) const {
    std::set<std::string> keys;
    for (const auto& [key, known] : keys_) {
      if (known.open > 0 || known.ended > before.flushed) {
        keys.insert(key);
      }
    }
    return keys;
  }

 private:
  struct Key {
    Time began = 0;  // start of the last acknowledged write
    Time ended = 0;
    std::uint32_t open = 0;
  };

  std::map<std::string, Key> keys_;
  Time now_ = 0;
  Time flush_began_ = 0;  // start of the last acknowledged flush
  Time flush_ended_ = 0;
  std::uint32_t flushes_open_ = 0;
};

}  // namespace ostraka::sim::internal
