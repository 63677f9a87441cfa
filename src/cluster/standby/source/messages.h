// The data requests that a standby sends to its primary, and their replies.
//
// Format: docs/formats/standby.md. Threads: pure functions. All decoders fail with malformed or
// format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/standby/consumer_groups.h"
#include "cluster/standby/pairing.h"
#include "cluster/standby/source/unsharded_settings.h"
#include "codec/txn/mvcc.h"
#include "model/directory.h"
#include "model/ids.h"
#include "routing/changes/merged_row.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::standby {

// All keyspace IDs are those of the primary.
struct PullRequest {
  changes::KeyspaceStarts parts = {};  // each with the timestamp of its copy; empty: only a catalog
  changes::MergedRowId after = {};
  // If it is not 0, the reply comes as soon as it reaches this timestamp, even without a change.
  codec::Timestamp wanted = 0;
  model::KeyspaceId known_below = {};  // the standby needs no split points for lower IDs
  // If it is set, the reply also has the consumer groups, and the ClientSettings unless the
  // primary's directory still has this version. An older primary answers with format_unknown.
  std::optional<std::uint64_t> known_settings = {};
  bool wants_parameters = false;  // needs `known_settings`; likewise unknown to an older primary
  friend bool operator==(const PullRequest&, const PullRequest&) = default;
};

// Reply: the timestamp of the copy, which is above `after`.
struct BeginCopyRequest {
  model::KeyspaceId part;
  codec::Timestamp after = 0;
  friend bool operator==(const BeginCopyRequest&, const BeginCopyRequest&) = default;
};

// The values are sent; never reuse one.
enum class LeaseAction : std::uint8_t { none = 0, renew = 1, release = 2 };

// How long the primary retains the versions for a copy after its beginning or a renewal.
inline constexpr std::int64_t kCopyLeaseMs = 600'000;

// Reply: a CopyReply, which has no changes after LeaseAction::release.
struct CopyRequest {
  model::KeyspaceId part;
  codec::Timestamp timestamp = 0;
  std::string cursor = {};  // from the previous reply; empty at first
  LeaseAction lease = LeaseAction::none;
  friend bool operator==(const CopyRequest&, const CopyRequest&) = default;
};

// The members are those of Confirmation. Reply: empty, once the primary has stored it.
struct ConfirmRequest {
  codec::Timestamp applied = 0;
  model::KeyspaceId consistent_below = {};
  friend auto operator<=>(const ConfirmRequest&, const ConfirmRequest&) = default;
};

struct DataRequest {
  PairId pair;
  std::variant<PullRequest, BeginCopyRequest, CopyRequest, ConfirmRequest> body;
  friend bool operator==(const DataRequest&, const DataRequest&) = default;
};

// Consecutive changes of one keyspace and timestamp, without old values.
struct Segment {
  model::KeyspaceId keyspace;
  codec::Timestamp timestamp = 0;
  std::string changes = {};  // for codec::ChangeReader
  // The decoders check the changes, and derive these members.
  std::size_t count = 0;
  bool has_flush = false;
  friend bool operator==(const Segment&, const Segment&) = default;
};

struct FollowedKeyspace {
  model::KeyspaceRecord record;
  std::vector<std::string> split_points = {};  // ascending; only for a new range keyspace
  friend bool operator==(const FollowedKeyspace&, const FollowedKeyspace&) = default;
};

// What clients need after a promotion, besides the data and the consumer groups.
struct ClientSettings {
  std::map<std::string, std::string, std::less<>> users = {};          // as in codec::Access
  std::map<std::string, std::uint64_t, std::less<>> generations = {};  // likewise
  std::map<std::uint32_t, model::CacheLimit> limits = {};              // by database
  std::vector<std::uint64_t> copied = {};  // the primary's RoleState::copied
  // As in model::SettingsRecord. Only for a request with `wants_parameters`.
  std::optional<std::map<std::string, std::string>> parameters = {};

  friend bool operator==(const ClientSettings&, const ClientSettings&) = default;
};

// What the standby takes from the primary besides its data.
struct Catalog {
  model::KeyspaceId next_keyspace = {};
  std::vector<FollowedKeyspace> keyspaces = {};  // ascending by ID
  std::vector<std::string> unfollowed = {};
  UnshardedSettings unsharded = {};
  Pairing pairing = {};
  std::vector<std::string> addresses = {};
  std::optional<ClientSettings> settings = {};
  friend bool operator==(const Catalog&, const Catalog&) = default;

  // Null if there is none.
  [[nodiscard]] const FollowedKeyspace* find(model::KeyspaceId id) const;
};

struct PullReply {
  Catalog catalog = {};                // read after `position` was reached
  std::vector<Segment> segments = {};  // ascending by timestamp
  changes::MergedRowId position = {};  // the next request's `after`
  codec::Timestamp latest_event = 0;   // changes::MergedReader::latest_event()
  // `position` covers the writes that were acknowledged until this long after the request arrived.
  // It may be negative.
  std::optional<std::int64_t> complete_offset_ms = {};
  std::string holdup = {};  // why the primary cannot read further; usually empty
  // Only for a request with `known_settings`.
  std::optional<SourceGroups> groups = {};
  std::uint64_t directory_version = 0;
  friend bool operator==(const PullReply&, const PullReply&) = default;
};

struct CopyReply {
  std::vector<Segment> segments = {};
  std::string cursor = {};  // empty: the copy is complete
  friend bool operator==(const CopyReply&, const CopyReply&) = default;
};

[[nodiscard]] std::string encode(const DataRequest& request);
[[nodiscard]] base::Result<DataRequest> decode_data_request(base::ByteView encoded);
[[nodiscard]] std::string encode(const PullReply& reply);
[[nodiscard]] base::Result<PullReply> decode_pull_reply(base::ByteView encoded);
[[nodiscard]] std::string encode(const CopyReply& reply);
[[nodiscard]] base::Result<CopyReply> decode_copy_reply(base::ByteView encoded);
[[nodiscard]] std::string encode_copy_timestamp(codec::Timestamp timestamp);
[[nodiscard]] base::Result<codec::Timestamp> decode_copy_timestamp(base::ByteView encoded);

// Appends changes to the last segment or a new one, and omits their old values. Returns their
// number.
[[nodiscard]] base::Result<std::size_t> append_to_segments(std::vector<Segment>& segments,
                                                           model::KeyspaceId keyspace,
                                                           codec::Timestamp timestamp,
                                                           base::ByteView changes);

}  // namespace ostraka::standby
