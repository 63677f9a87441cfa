#include "cluster/standby/source/messages.h"

#include "base/wire.h"
#include "cluster/standby/parts.h"
#include "codec/changes/change.h"
#include "codec/cluster/directory.h"
#include "codec/command/cache_steps.h"
#include "routing/changes/change_id.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kDataFormat = 1;
constexpr std::string_view kDataMessage = "a message of the paired cluster";
// Limits the arithmetic on a reply's offset to what a duration can hold.
constexpr std::int64_t kCompleteOffsetMsMax = std::int64_t{1} << 42;

// The numbers are sent; never reuse one.
enum class DataKind : std::uint8_t {
  pull = 1,
  begin_copy = 2,
  copy = 3,
  confirm = 4,
  pull_all = 5,
  pull_with_parameters = 6
};

void timestamp_layout(wire::Io& io, codec::Timestamp& m) {
  io.i64(m);
  io.check(m >= 0 && m <= changes::kChangeIdMax.timestamp);
}

void retention_ms_layout(wire::Io& io, std::int64_t& m) {
  io.i64(m);
  io.check(m >= 0 && m <= codec::kRetentionMsMax);
}

void pull_position_layout(wire::Io& io, changes::MergedRowId& m) {
  io.u32(m.keyspace);
  timestamp_layout(io, m.row.timestamp);
  io.varint(m.row.epoch);
  io.bytes(m.row.anchor);
  io.varint(m.row.sequence);
}

// Any other keyspace of the meta shard, such as the directory, must not leave the cluster.
void part_id_layout(wire::Io& io, model::KeyspaceId& m) {
  io.u32(m);
  io.check(part_of(m) == m);
}

void body_layout(wire::Io& io, PullRequest& m) {
  io.list(m.parts, part_id_layout, timestamp_layout);
  pull_position_layout(io, m.after);
  timestamp_layout(io, m.wanted);
  io.u32(m.known_below);
}

void body_layout(wire::Io& io, BeginCopyRequest& m) {
  part_id_layout(io, m.part);
  timestamp_layout(io, m.after);
}

void body_layout(wire::Io& io, CopyRequest& m) {
  part_id_layout(io, m.part);
  timestamp_layout(io, m.timestamp);
  io.check(m.timestamp != 0);
  io.bytes(m.cursor);
  io.choice(m.lease, LeaseAction::release);
}

void body_layout(wire::Io& io, ConfirmRequest& m) {
  timestamp_layout(io, m.applied);
  io.u32(m.consistent_below);
}

// The first four kinds are in the order of the variant.
DataKind data_kind_of(const DataRequest& request) {
  const auto* const pull = std::get_if<PullRequest>(&request.body);
  if (pull == nullptr || !pull->known_settings.has_value()) {
    return static_cast<DataKind>(request.body.index() + 1);
  }
  return pull->wants_parameters ? DataKind::pull_with_parameters : DataKind::pull_all;
}

void data_request_layout(wire::Io& io, DataRequest& m) {
  DataKind kind = data_kind_of(m);
  io.u8(kind);
  io.format(kDataFormat);
  pair_id_layout(io, m.pair);
  if (kind == DataKind::pull || kind == DataKind::pull_all ||
      kind == DataKind::pull_with_parameters) {
    auto& pull = io.alternative<PullRequest>(m.body);
    body_layout(io, pull);
    if (kind != DataKind::pull) {
      io.varint(io.present(pull.known_settings));
    }
    if (io.is_decoding()) {
      pull.wants_parameters = kind == DataKind::pull_with_parameters;
    }
  } else if (kind == DataKind::begin_copy) {
    body_layout(io, io.alternative<BeginCopyRequest>(m.body));
  } else if (kind == DataKind::copy) {
    body_layout(io, io.alternative<CopyRequest>(m.body));
  } else if (kind == DataKind::confirm) {
    body_layout(io, io.alternative<ConfirmRequest>(m.body));
  } else {
    io.fail({base::ErrorCode::format_unknown, "a request of the standby"});
  }
}

base::Status count_changes(Segment& segment) {
  codec::ChangeReader reader(segment.changes);
  for (codec::Change change;; ++segment.count) {
    OSTRAKA_ASSIGN(const bool has_change, reader.next(change));
    if (!has_change) {
      return {};
    }
    segment.has_flush = segment.has_flush || change.kind == codec::ChangeKind::flush;
  }
}

void segment_layout(wire::Io& io, Segment& m) {
  io.u32(m.keyspace);
  timestamp_layout(io, m.timestamp);
  io.bytes(m.changes);
  if (io.is_decoding()) {
    if (base::Status counted = count_changes(m); !counted.has_value()) {
      io.fail(std::move(counted).error());
    }
  }
  io.check(holds_client_data(m.keyspace));
}

void segments_layout(wire::Io& io, std::vector<Segment>& m) {
  io.list(m, segment_layout);
  io.check(std::ranges::is_sorted(m, {}, &Segment::timestamp));
}

void followed_keyspace_layout(wire::Io& io, FollowedKeyspace& m) {
  io.u32(m.record.id);
  io.nested(
      m.record, [](const auto& record, std::string& out) { out = codec::encode(record); },
      [id = m.record.id](base::ByteView encoded) -> base::Result<model::KeyspaceRecord> {
        model::Directory decoded;
        OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(id), encoded, decoded));
        return std::move(decoded.keyspaces.at(0));
      });
  io.check(model::is_partitioned(m.record.id) && can_be_followed(m.record));
  io.list(m.split_points, wire::kBytes);
  io.check(wire::is_ascending(m.split_points) &&
           (m.split_points.empty() || !m.split_points.front().empty()));
}

void catalog_layout(wire::Io& io, Catalog& m) {
  io.u32(m.next_keyspace);
  io.list(m.keyspaces, followed_keyspace_layout);
  io.check(wire::is_ascending(m.keyspaces, [](const auto& each) { return each.record.id; }));
  io.list(m.unfollowed, wire::kBytes);
  retention_ms_layout(io, m.unsharded.history_ms);
  io.list(m.unsharded.changes_ms, wire::kU32, retention_ms_layout);
  io.nested(
      m.pairing, [](const Pairing& pairing, std::string& out) { out = encode(pairing); },
      decode_pairing);
  io.list(m.addresses, wire::kBytes);
}

void cache_limit_layout(wire::Io& io, model::CacheLimit& m) {
  io.varint(m.bytes);
  io.check(m.bytes <= codec::kCacheBytesMax);
  io.choice(m.policy, model::EvictionPolicy::volatile_ttl);
}

void client_settings_layout(wire::Io& io, ClientSettings& m) {
  std::string user;
  const auto name_layout = [&](wire::Io&, std::string& name) {
    io.bytes(name);
    user = name;
  };
  io.list(m.users, name_layout, [&](wire::Io&, std::string& rules) {
    std::uint64_t generation = m.generations.contains(user) ? m.generations.at(user) : 0;
    io.bytes(rules);
    io.varint(generation);
    if (io.is_decoding() && generation != 0) {
      m.generations[user] = generation;
    }
  });
  io.list(m.limits, wire::kU32, cache_limit_layout);
  io.list(m.copied, wire::kU64);
  if (io.has_more(m.parameters.has_value())) {  // the settings end the reply
    io.list(io.present(m.parameters), wire::kBytes, wire::kBytes);
  }
}

void source_group_id_layout(wire::Io& io, GroupId& m) {
  io.u32(m.keyspace);
  io.check(holds_client_data(m.keyspace) && m.keyspace != model::kFunctionKeyspace);
  io.bytes(m.name);
}

void source_group_layout(wire::Io& io, SourceGroups::mapped_type& m) {
  timestamp_layout(io, m.processed);
  io.u8(m.is_copy);
}

void complete_offset_layout(wire::Io& io, std::int64_t& m) {
  std::int64_t stored = std::clamp(m, -kCompleteOffsetMsMax, kCompleteOffsetMsMax);
  io.i64(stored);
  if (io.is_decoding()) {
    m = std::clamp(stored, -kCompleteOffsetMsMax, kCompleteOffsetMsMax);
  }
}

void pull_reply_layout(wire::Io& io, PullReply& m) {
  io.format(kDataFormat);
  catalog_layout(io, m.catalog);
  pull_position_layout(io, m.position);
  timestamp_layout(io, m.latest_event);
  io.optional(m.complete_offset_ms, complete_offset_layout);
  io.bytes(m.holdup);
  segments_layout(io, m.segments);
  io.check(m.segments.empty() || m.segments.back().timestamp <= m.position.row.timestamp);
  if (io.has_more(m.groups.has_value())) {
    io.list(io.present(m.groups), source_group_id_layout, source_group_layout);
    io.varint(m.directory_version);
    io.optional(m.catalog.settings, client_settings_layout);
  }
}

void copy_reply_layout(wire::Io& io, CopyReply& m) {
  io.format(kDataFormat);
  io.bytes(m.cursor);
  segments_layout(io, m.segments);
}

void copy_timestamp_layout(wire::Io& io, codec::Timestamp& m) {
  io.format(kDataFormat);
  timestamp_layout(io, m);
}

}  // namespace

const FollowedKeyspace* Catalog::find(model::KeyspaceId id) const {
  const auto found = std::ranges::lower_bound(
      keyspaces, id, {}, [](const FollowedKeyspace& each) { return each.record.id; });
  return found == keyspaces.end() || found->record.id != id ? nullptr : &*found;
}

std::string encode(const DataRequest& request) {
  return wire::encode(request, data_request_layout);
}

base::Result<DataRequest> decode_data_request(base::ByteView encoded) {
  return wire::decode(encoded, data_request_layout, kDataMessage);
}

std::string encode(const PullReply& reply) { return wire::encode(reply, pull_reply_layout); }

base::Result<PullReply> decode_pull_reply(base::ByteView encoded) {
  return wire::decode(encoded, pull_reply_layout, kDataMessage);
}

std::string encode(const CopyReply& reply) { return wire::encode(reply, copy_reply_layout); }

base::Result<CopyReply> decode_copy_reply(base::ByteView encoded) {
  return wire::decode(encoded, copy_reply_layout, kDataMessage);
}

std::string encode_copy_timestamp(codec::Timestamp timestamp) {
  return wire::encode(timestamp, copy_timestamp_layout);
}

base::Result<codec::Timestamp> decode_copy_timestamp(base::ByteView encoded) {
  return wire::decode(encoded, copy_timestamp_layout, kDataMessage);
}

base::Result<std::size_t> append_to_segments(std::vector<Segment>& segments,
                                             model::KeyspaceId keyspace, codec::Timestamp timestamp,
                                             base::ByteView changes) {
  if (segments.empty() || segments.back().keyspace != keyspace ||
      segments.back().timestamp != timestamp) {
    segments.push_back({.keyspace = keyspace, .timestamp = timestamp});
  }
  Segment& segment = segments.back();
  codec::ChangeReader reader(changes);
  base::ByteView previous_key;
  for (std::size_t count = 0;; ++count) {
    codec::Change change;
    OSTRAKA_ASSIGN(const bool has_change, reader.next(change));
    if (!has_change) {
      segment.count += count;
      return count;
    }
    change.is_old_value_omitted = change.had_value();
    change.old_value.reset();
    codec::append_change(segment.changes, change, count > 0 && change.key == previous_key);
    segment.has_flush = segment.has_flush || change.kind == codec::ChangeKind::flush;
    previous_key = change.key;
  }
}

}  // namespace ostraka::standby
