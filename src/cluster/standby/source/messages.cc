#include "cluster/standby/source/messages.h"

#include "cluster/standby/encoded_lists.h"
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
// Limits the arithmetic on a reply's offset to what a duration can hold.
constexpr std::int64_t kCompleteOffsetMsMax = std::int64_t{1} << 42;

// The numbers are sent; never reuse one.
enum class DataKind : std::uint8_t {
  pull = 1,
  begin_copy = 2,
  copy = 3,
  confirm = 4,
  pull_all = 5
};

base::Status check_data_format(base::Reader& in) {
  if (in.u8() != kDataFormat && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "a message of the paired cluster");
  }
  return {};
}

template <typename Message>
base::Result<Message> finish_message(const base::Reader& in, Message message) {
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "a message of the paired cluster");
  }
  return message;
}

codec::Timestamp read_data_timestamp(base::Reader& in) {
  const codec::Timestamp timestamp = in.i64();
  if (timestamp < 0 || timestamp > changes::kChangeIdMax.timestamp) {
    in.mark_bad();
  }
  return timestamp;
}

std::int64_t read_retention_ms(base::Reader& in) {
  const std::int64_t retention_ms = in.i64();
  if (retention_ms < 0 || retention_ms > codec::kRetentionMsMax) {
    in.mark_bad();
  }
  return retention_ms;
}

void write_pull_position(const changes::MergedRowId& position, base::Writer& out) {
  out.u32(position.keyspace.value());
  out.i64(position.row.timestamp);
  out.varint(position.row.epoch);
  out.bytes(position.row.anchor);
  out.varint(position.row.sequence);
}

changes::MergedRowId read_pull_position(base::Reader& in) {
  return {.keyspace = model::KeyspaceId(in.u32()),
          .row = {.timestamp = read_data_timestamp(in),
                  .epoch = in.varint(),
                  .anchor = std::string(in.bytes()),
                  .sequence = in.varint()}};
}

// Any other keyspace of the meta shard, such as the directory, must not leave the cluster.
model::KeyspaceId read_part_id(base::Reader& in) {
  const model::KeyspaceId part(in.u32());
  if (part_of(part) != part) {
    in.mark_bad();
  }
  return part;
}

DataKind write_data_body(const PullRequest& request, base::Writer& out) {
  out.varint(request.parts.size());
  for (const auto& [part, copied_at] : request.parts) {
    out.u32(part.value());
    out.i64(copied_at);
  }
  write_pull_position(request.after, out);
  out.i64(request.wanted);
  out.u32(request.known_below.value());
  if (!request.known_settings.has_value()) {
    return DataKind::pull;
  }
  out.varint(*request.known_settings);
  return DataKind::pull_all;
}

DataKind write_data_body(const BeginCopyRequest& request, base::Writer& out) {
  out.u32(request.part.value());
  out.i64(request.after);
  return DataKind::begin_copy;
}

DataKind write_data_body(const CopyRequest& request, base::Writer& out) {
  out.u32(request.part.value());
  out.i64(request.timestamp);
  out.bytes(request.cursor);
  out.u8(static_cast<std::uint8_t>(request.lease));
  return DataKind::copy;
}

DataKind write_data_body(const ConfirmRequest& request, base::Writer& out) {
  out.i64(request.applied);
  out.u32(request.consistent_below.value());
  return DataKind::confirm;
}

PullRequest read_pull_request(DataKind kind, base::Reader& in) {
  PullRequest request;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const model::KeyspaceId part = read_part_id(in);
    request.parts[part] = read_data_timestamp(in);
  }
  request.after = read_pull_position(in);
  request.wanted = read_data_timestamp(in);
  request.known_below = model::KeyspaceId(in.u32());
  if (kind == DataKind::pull_all) {
    request.known_settings = in.varint();
  }
  return request;
}

CopyRequest read_copy_request(base::Reader& in) {
  CopyRequest request{.part = read_part_id(in),
                      .timestamp = read_data_timestamp(in),
                      .cursor = std::string(in.bytes()),
                      .lease = static_cast<LeaseAction>(in.u8())};
  if (request.lease > LeaseAction::release || request.timestamp == 0) {
    in.mark_bad();
  }
  return request;
}

void write_segments(const std::vector<Segment>& segments, base::Writer& out) {
  out.varint(segments.size());
  for (const Segment& segment : segments) {
    out.u32(segment.keyspace.value());
    out.i64(segment.timestamp);
    out.bytes(segment.changes);
  }
}

base::Result<std::vector<Segment>> read_segments(base::Reader& in) {
  std::vector<Segment> segments;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    Segment segment{.keyspace = model::KeyspaceId(in.u32()),
                    .timestamp = read_data_timestamp(in),
                    .changes = std::string(in.bytes())};
    codec::ChangeReader reader(segment.changes);
    for (codec::Change change;; ++segment.count) {
      OSTRAKA_ASSIGN(const bool has_change, reader.next(change));
      if (!has_change) {
        break;
      }
      segment.has_flush = segment.has_flush || change.kind == codec::ChangeKind::flush;
    }
    if (!holds_client_data(segment.keyspace) ||
        (!segments.empty() && segment.timestamp < segments.back().timestamp)) {
      in.mark_bad();
    }
    segments.push_back(std::move(segment));
  }
  return segments;
}

void write_catalog(const Catalog& catalog, base::Writer& out) {
  out.u32(catalog.next_keyspace.value());
  out.varint(catalog.keyspaces.size());
  for (const FollowedKeyspace& keyspace : catalog.keyspaces) {
    out.u32(keyspace.record.id.value());
    out.bytes(codec::encode(keyspace.record));
    write_items(keyspace.split_points, out);
  }
  write_items(catalog.unfollowed, out);
  out.i64(catalog.unsharded.history_ms);
  out.varint(catalog.unsharded.changes_ms.size());
  for (const auto& [database, changes_ms] : catalog.unsharded.changes_ms) {
    out.u32(database.value());
    out.i64(changes_ms);
  }
  out.bytes(encode(catalog.pairing));
  write_items(catalog.addresses, out);
}

base::Result<FollowedKeyspace> read_followed_keyspace(base::Reader& in) {
  const model::KeyspaceId id(in.u32());
  model::Directory decoded;
  OSTRAKA_TRY(codec::decode_directory_record(codec::directory_key(id), in.bytes(), decoded));
  FollowedKeyspace keyspace{.record = std::move(decoded.keyspaces.at(0)),
                            .split_points = read_items<std::string>(in)};
  const std::vector<std::string>& points = keyspace.split_points;
  if (!model::is_partitioned(id) || !can_be_followed(keyspace.record) ||
      std::ranges::adjacent_find(points, std::greater_equal()) != points.end() ||
      (!points.empty() && points.front().empty())) {
    in.mark_bad();
  }
  return keyspace;
}

base::Result<Catalog> read_catalog(base::Reader& in) {
  Catalog catalog{.next_keyspace = model::KeyspaceId(in.u32())};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    OSTRAKA_ASSIGN(FollowedKeyspace keyspace, read_followed_keyspace(in));
    if (!catalog.keyspaces.empty() && keyspace.record.id <= catalog.keyspaces.back().record.id) {
      in.mark_bad();
    }
    catalog.keyspaces.push_back(std::move(keyspace));
  }
  catalog.unfollowed = read_items<std::string>(in);
  catalog.unsharded.history_ms = read_retention_ms(in);
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const model::KeyspaceId database(in.u32());
    catalog.unsharded.changes_ms[database] = read_retention_ms(in);
  }
  OSTRAKA_ASSIGN(catalog.pairing, decode_pairing(in.bytes()));
  catalog.addresses = read_items<std::string>(in);
  return catalog;
}

void write_client_settings(const ClientSettings& settings, base::Writer& out) {
  out.varint(settings.users.size());
  for (const auto& [name, rules] : settings.users) {
    out.bytes(name);
    out.bytes(rules);
    out.varint(settings.generations.contains(name) ? settings.generations.at(name) : 0);
  }
  out.varint(settings.limits.size());
  for (const auto& [database, limit] : settings.limits) {
    out.u32(database);
    out.varint(limit.bytes);
    out.u8(static_cast<std::uint8_t>(limit.policy));
  }
  write_items(settings.copied, out);
}

ClientSettings read_client_settings(base::Reader& in) {
  ClientSettings settings;
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const std::string name(in.bytes());
    settings.users[name] = in.bytes();
    if (const std::uint64_t generation = in.varint(); generation != 0) {
      settings.generations[name] = generation;
    }
  }
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    model::CacheLimit& limit = settings.limits[in.u32()];
    limit = {.bytes = in.varint(), .policy = static_cast<model::EvictionPolicy>(in.u8())};
    if (limit.bytes > codec::kCacheBytesMax || limit.policy > model::EvictionPolicy::volatile_ttl) {
      in.mark_bad();
    }
  }
  settings.copied = read_items<std::uint64_t>(in);
  return settings;
}

void write_groups_and_settings(const PullReply& reply, base::Writer& out) {
  out.varint(reply.groups->size());
  for (const auto& [id, group] : *reply.groups) {
    out.u32(id.keyspace.value());
    out.bytes(id.name);
    out.i64(group.processed);
    out.u8(group.is_copy ? 1 : 0);
  }
  out.varint(reply.directory_version);
  out.u8(reply.catalog.settings.has_value() ? 1 : 0);
  if (reply.catalog.settings.has_value()) {
    write_client_settings(*reply.catalog.settings, out);
  }
}

void read_groups_and_settings(base::Reader& in, PullReply& reply) {
  SourceGroups& groups = reply.groups.emplace();
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const GroupId id{.keyspace = model::KeyspaceId(in.u32()), .name = std::string(in.bytes())};
    groups[id] = {.processed = read_data_timestamp(in), .is_copy = in.u8() != 0};
    if (!holds_client_data(id.keyspace) || id.keyspace == model::kFunctionKeyspace) {
      in.mark_bad();
    }
  }
  reply.directory_version = in.varint();
  if (in.u8() != 0) {
    reply.catalog.settings = read_client_settings(in);
  }
}

}  // namespace

const FollowedKeyspace* Catalog::find(model::KeyspaceId id) const {
  const auto found = std::ranges::lower_bound(
      keyspaces, id, {}, [](const FollowedKeyspace& each) { return each.record.id; });
  return found == keyspaces.end() || found->record.id != id ? nullptr : &*found;
}

std::string encode(const DataRequest& request) {
  std::string encoded(1, '\0');
  base::Writer out(encoded);
  out.u8(kDataFormat);
  out.u64(request.pair.id);
  out.varint(request.pair.term);
  const DataKind kind =
      std::visit([&out](const auto& body) { return write_data_body(body, out); }, request.body);
  encoded.front() = static_cast<char>(kind);
  return encoded;
}

base::Result<DataRequest> decode_data_request(base::ByteView encoded) {
  base::Reader in(encoded);
  const auto kind = static_cast<DataKind>(in.u8());
  OSTRAKA_TRY(check_data_format(in));
  DataRequest request{.pair = {.id = in.u64(), .term = in.varint()}, .body = {}};
  if (kind == DataKind::pull || kind == DataKind::pull_all) {
    request.body = read_pull_request(kind, in);
  } else if (kind == DataKind::begin_copy) {
    request.body = BeginCopyRequest{.part = read_part_id(in), .after = read_data_timestamp(in)};
  } else if (kind == DataKind::copy) {
    request.body = read_copy_request(in);
  } else if (kind == DataKind::confirm) {
    request.body = ConfirmRequest{.applied = read_data_timestamp(in),
                                  .consistent_below = model::KeyspaceId(in.u32())};
  } else if (in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "a request of the standby");
  }
  return finish_message(in, std::move(request));
}

std::string encode(const PullReply& reply) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kDataFormat);
  write_catalog(reply.catalog, out);
  write_pull_position(reply.position, out);
  out.i64(reply.latest_event);
  out.u8(reply.complete_offset_ms.has_value() ? 1 : 0);
  if (reply.complete_offset_ms.has_value()) {
    out.i64(std::clamp(*reply.complete_offset_ms, -kCompleteOffsetMsMax, kCompleteOffsetMsMax));
  }
  out.bytes(reply.holdup);
  write_segments(reply.segments, out);
  if (reply.groups.has_value()) {
    write_groups_and_settings(reply, out);
  }
  return encoded;
}

base::Result<PullReply> decode_pull_reply(base::ByteView encoded) {
  base::Reader in(encoded);
  OSTRAKA_TRY(check_data_format(in));
  PullReply reply;
  OSTRAKA_ASSIGN(reply.catalog, read_catalog(in));
  reply.position = read_pull_position(in);
  reply.latest_event = read_data_timestamp(in);
  if (in.u8() != 0) {
    reply.complete_offset_ms = std::clamp(in.i64(), -kCompleteOffsetMsMax, kCompleteOffsetMsMax);
  }
  reply.holdup = in.bytes();
  OSTRAKA_ASSIGN(reply.segments, read_segments(in));
  if (in.ok() && !in.finished()) {
    read_groups_and_settings(in, reply);
  }
  if (!reply.segments.empty() && reply.segments.back().timestamp > reply.position.row.timestamp) {
    in.mark_bad();
  }
  return finish_message(in, std::move(reply));
}

std::string encode(const CopyReply& reply) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kDataFormat);
  out.bytes(reply.cursor);
  write_segments(reply.segments, out);
  return encoded;
}

base::Result<CopyReply> decode_copy_reply(base::ByteView encoded) {
  base::Reader in(encoded);
  OSTRAKA_TRY(check_data_format(in));
  CopyReply reply{.cursor = std::string(in.bytes())};
  OSTRAKA_ASSIGN(reply.segments, read_segments(in));
  return finish_message(in, std::move(reply));
}

std::string encode_copy_timestamp(codec::Timestamp timestamp) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kDataFormat);
  out.i64(timestamp);
  return encoded;
}

base::Result<codec::Timestamp> decode_copy_timestamp(base::ByteView encoded) {
  base::Reader in(encoded);
  OSTRAKA_TRY(check_data_format(in));
  const codec::Timestamp timestamp = read_data_timestamp(in);
  return finish_message(in, timestamp);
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
