// Per-connection state of client-side caching (CLIENT TRACKING), and the keys of reads in flight.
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

// The channel on which RESP2 clients receive invalidations.
inline constexpr std::string_view kInvalidationChannel = "__redis__:invalidate";

struct TrackedClient {
  std::uint64_t number = 0;    // in Tracking
  std::uint64_t redirect = 0;  // the connection that gets the invalidations; 0: this connection
  bool is_broken = false;      // the redirect target has closed
  bool broadcasts = false;     // BCAST
  bool opts_in = false;
  bool opts_out = false;
  bool no_loop = false;              // NOLOOP
  std::uint64_t caching_for = 0;     // the number of the command that CLIENT CACHING applies to
  bool caching_transaction = false;  // it also applies to the transaction that command began
  std::set<std::string, std::less<>> prefixes;  // with BCAST

  // Whether the client caches what this command reads.
  [[nodiscard]] bool caches(std::uint64_t command) const {
    const bool is_named = caching_for == command;
    return !(opts_in && !is_named) && !(opts_out && is_named);
  }
};

// A reply may carry a value that is older than a write for which the client already got an
// invalidation. So a key written between a command and its reply is invalidated again after the
// reply.
class TrackedReads {
 public:
  void add(base::ByteView key) { keys_.emplace(key); }
  [[nodiscard]] bool is_empty() const { return keys_.empty(); }
  [[nodiscard]] const std::set<std::string, std::less<>>& stale() const { return stale_; }
  // nullopt means all keys.
  void note_invalidation(std::optional<base::ByteView> key);
  void append_invalidations(std::string& out) const;

 private:
  std::set<std::string, std::less<>> keys_;
  std::set<std::string, std::less<>> stale_;
};

// Writes "invalidate" with one key, or with null for all keys. In RESP2 it is a message on
// kInvalidationChannel.
void write_invalidation(codec::RespWriter& out, std::optional<base::ByteView> key);

}  // namespace ostraka::gateway::resp
