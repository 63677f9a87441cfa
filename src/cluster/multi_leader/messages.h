// The requests and replies of OSTRAKA.SITE.
//
// A site keeps several equal requests of one session waiting at its neighbour, which answers them
// in order. A change therefore travels one way, and does not wait for the next request. Format:
// docs/formats/multi_leader.md. Decoding errors: malformed, format_unknown. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "cluster/multi_leader/progress.h"
#include "model/sites.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::multi_leader {

// Requests that wait at the source. Replies that are not full keep this distance, so that the
// window lasts for a round trip of 320 ms.
inline constexpr std::size_t kPullWindow = 8;
inline constexpr base::Duration kReplyInterval = base::Duration::milliseconds(40);
// Without changes, the source answers one request after this time.
inline constexpr base::Duration kSiteHeartbeat = base::Duration::milliseconds(400);

struct PullRequest {
  std::string keyspace = {};
  model::Sites sites = {};    // as the requesting site has them
  std::string source = {};    // the site that it expects at this address
  std::uint64_t session = 0;  // ascends
  Position start = {};
  friend bool operator==(const PullRequest&, const PullRequest&) = default;
};

struct PullReply {
  std::uint64_t sequence = 0;  // within the session; the replies use different connections
  Position after = {};
  Position until = {};
  // The age of the oldest write that may be missing; nothing if it is unknown.
  std::optional<std::int64_t> behind_ms = {};
  Knowledge knowledge = {};
  std::string cells = {};  // codec::append_cell()
  friend bool operator==(const PullReply&, const PullReply&) = default;
};

[[nodiscard]] std::string encode(const PullRequest& request);
[[nodiscard]] std::string encode(const PullReply& reply);
[[nodiscard]] base::Result<PullRequest> decode_pull_request(base::ByteView bytes);
[[nodiscard]] base::Result<PullReply> decode_pull_reply(base::ByteView bytes);

}  // namespace ostraka::multi_leader
