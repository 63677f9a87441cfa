// What CLIENT TRACKING has made of a connection, and what its commands under way read.
#pragma once

#include "base/bytes.h"
#include "codec/resp/resp_writer.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

// Where clients without RESP3 listen.
inline constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

struct TrackedClient {
  std::uint64_t number = 0;    // in Tracking
  std::uint64_t redirect = 0;  // the connection that is told; 0: this one
  bool is_broken = false;      // that one has gone
  bool broadcasts = false;     // BCAST
  bool opts_in = false;
  bool opts_out = false;
  bool no_loop = false;                         // NOLOOP
  std::uint64_t caching_for = 0;                // CLIENT CACHING speaks of this command, by number
  bool caching_transaction = false;             // and of the transaction that it has begun
  std::set<std::string, std::less<>> prefixes;  // with BCAST

  // Whether copies are kept of what the command reads.
  [[nodiscard]] bool caches(std::uint64_t command) const {
    const bool is_named = caching_for == command;
    return !(opts_in && !is_named) && !(opts_out && is_named);
  }
};

// A reply may bring a value that is older than a write of which its client has been told already.
// So whatever is written between the command and its reply is told once more, behind the reply.
class TrackedReads {
 public:
  void add(base::ByteView key) { keys_.emplace(key); }
  [[nodiscard]] bool is_empty() const { return keys_.empty(); }
  [[nodiscard]] const std::set<std::string, std::less<>>& stale() const { return stale_; }
  // None: any of them.
  void note_invalidation(std::optional<base::ByteView> key);
  void append_invalidations(std::string& out) const;

 private:
  std::set<std::string, std::less<>> keys_;
  std::set<std::string, std::less<>> stale_;
};

// "invalidate" with one key, or with null for all of them. Without RESP3 it is a message on
// kInvalidationChannel.
void write_invalidation(codec::RespWriter& out, std::optional<base::ByteView> key);

}  // namespace ostraka::gateway::resp
