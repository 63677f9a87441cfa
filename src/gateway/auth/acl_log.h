// The most recent permission denials and failed logins, for ACL LOG.
//
// Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::gateway::auth {

struct AclLogEntry {
  std::string_view reason;   // "auth", "command", "key", "channel" or "database"
  std::string_view context;  // "toplevel" or "multi"
  std::string object;
  std::string user;
  std::string client;  // as CLIENT LIST describes it
  base::Instant at;    // the latest occurrence
  std::uint64_t count = 1;
};

class AclLog {
 public:
  static constexpr std::size_t kEntriesMax = 128;
  static constexpr std::size_t kTextBytesMax = 128;  // for object and user, which clients choose

  // An identical denial within a minute increments the count of the existing entry.
  void add(AclLogEntry denial);
  void clear() { entries_.clear(); }
  [[nodiscard]] const std::deque<AclLogEntry>& entries() const { return entries_; }  // newest first

 private:
  std::deque<AclLogEntry> entries_;
};

}  // namespace ostraka::gateway::auth
