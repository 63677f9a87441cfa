// The requests with which two clusters pair and change roles, and their replies. Every request may
// be repeated, delayed or sent to several nodes at once.
//
// Format: docs/formats/standby.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/roles/role_state.h"
#include "codec/txn/mvcc.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::standby {

inline constexpr std::size_t kPeerAddressesMax = 16;
inline constexpr std::int64_t kStandbyRetentionMsMin = 10'000;

// Each comment lists the members that the kind uses besides `pair`. Never reuse a number.
enum class ControlKind : std::uint8_t {
  hello = 32,      // reply: timestamp (applied), milliseconds (lag), text (an error)
  follow = 33,     // follow. Reply: pair, milliseconds (retention)
  demote = 34,     // attempt. Reply: timestamp (the last change), milliseconds (before the pause)
  cancel = 35,     // attempt
  handover = 36,   // takeover
  fence = 37,      // takeover
  inventory = 38,  // reply: text (an Inventory), milliseconds (1: replication has stalled)
};

struct FollowRequest {
  // The ID of a new pair. The caller has stored it, so that it can repeat the request.
  std::uint64_t proposed_id = 0;
  std::vector<std::string> addresses = {};  // of the caller
  bool are_addresses_default = false;       // then an existing pair keeps its addresses
  std::int64_t retention_ms = 0;            // 0: unchanged, or the default
  bool may_erase = false;                   // the caller may start a new copy
  bool needs_copy = false;                  // it cannot continue with the copy that it has
  bool skips_unsupported = false;
  friend bool operator==(const FollowRequest&, const FollowRequest&) = default;
};

struct ControlRequest {
  ControlKind kind = ControlKind::hello;
  PairId pair = {};  // for `handover` and `fence`: as before the takeover
  std::uint64_t attempt = 0;
  Takeover takeover = {};
  FollowRequest follow = {};
  friend bool operator==(const ControlRequest&, const ControlRequest&) = default;
};

struct ControlReply {
  PairId pair = {};
  codec::Timestamp timestamp = 0;
  std::int64_t milliseconds = 0;  // negative: unknown
  std::string text = {};
  friend bool operator==(const ControlReply&, const ControlReply&) = default;
};

[[nodiscard]] std::string encode(const ControlRequest& request);
[[nodiscard]] std::string encode(const ControlReply& reply);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ControlRequest> decode_control_request(base::ByteView encoded);
[[nodiscard]] base::Result<ControlReply> decode_control_reply(base::ByteView encoded);

// Requires 1 to kPeerAddressesMax addresses that another machine can dial. `what` names the list.
// Errors: invalid_argument.
[[nodiscard]] base::Status check_peer_addresses(const std::vector<std::string>& addresses,
                                                const char* what);

}  // namespace ostraka::standby
