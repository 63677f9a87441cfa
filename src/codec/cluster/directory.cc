#include "codec/cluster/directory.h"

#include "codec/cluster/directory_changes.h"
#include "codec/cluster/keyspace_record.h"
#include "codec/cluster/store_state.h"
#include "codec/log/configuration.h"
#include "codec/multi_leader/sites.h"
#include "model/replication_descriptor.h"

#include <algorithm>
#include <memory>
#include <tuple>

namespace ostraka::codec {
namespace {

// Since cluster version 4, and only for a node that serves etcd clients.
constexpr std::uint8_t kNodeWithEtcdUrls = 2;
// Since cluster version 5: a flag in the partition byte of a shard's bounds.
constexpr std::uint8_t kSplitsTags = 0x80;
// Likewise: the bounds end with the local site of a multi-leader keyspace.
constexpr std::uint8_t kHasSite = 0x40;
// Likewise: the member order is `redis`.
constexpr std::uint8_t kHasRedisOrder = 0x20;
// Since cluster version 6: each store ends with its state.
constexpr std::uint8_t kStoresWithState = 2;
// For a shard with primary-backup replication.
constexpr std::uint8_t kShardWithPrimaryConfig = 2;
constexpr std::uint8_t kExpected = 1;
constexpr std::uint8_t kMerged = 2;
constexpr std::size_t kReplicaNodeBytesMin = 1 + 8;

enum class Kind : char {
  stores = 'b',
  settings = 'c',
  keyspace = 'k',
  cache = 'm',
  node = 'n',
  order = 'o',
  standby = 'p',
  recovery = 'r',
  shard = 's',
  access = 'u',
};

std::string key_of(Kind kind, std::uint64_t id) {
  std::string key(1, static_cast<char>(kind));
  for (int shift = 56; shift >= 0; shift -= 8) {
    key.push_back(static_cast<char>((id >> shift) & 0xffU));
  }
  return key;
}

void write_bounds(const model::ShardBounds& bounds, base::Writer& writer) {
  const bool has_redis_order = bounds.member_order == model::MemberOrder::redis;
  writer.varint(bounds.keyspace.value());
  writer.u8(static_cast<std::uint8_t>(
      static_cast<std::uint8_t>(bounds.partition) | (bounds.splits_tags ? kSplitsTags : 0U) |
      (has_redis_order ? kHasRedisOrder : 0U) | (bounds.site.name.empty() ? 0U : kHasSite)));
  writer.bytes(bounds.lower);
  writer.bytes(bounds.upper);
  writer.varint(bounds.epoch.value());
  if (!bounds.site.name.empty()) {
    write_local_site(bounds.site, writer);
  }
}

void read_bounds(base::Reader& in, model::ShardBounds& bounds) {
  bounds.keyspace = read_id<model::KeyspaceId>(in);
  const std::uint8_t partition = in.u8();
  bounds.partition = to_partition(
      static_cast<std::uint8_t>(partition & ~unsigned{kSplitsTags | kHasSite | kHasRedisOrder}),
      in);
  bounds.splits_tags = (partition & kSplitsTags) != 0;
  bounds.member_order =
      (partition & kHasRedisOrder) != 0 ? model::MemberOrder::redis : model::MemberOrder::storage;
  bounds.lower = in.bytes();
  bounds.upper = in.bytes();
  bounds.epoch = model::Epoch(in.varint());
  if ((partition & kHasSite) != 0) {
    bounds.site = read_local_site(in);
    if (bounds.partition != model::Partition::slots || bounds.splits_tags) {
      in.mark_bad();
    }
  }
}

void write_replica_nodes(const std::vector<model::ReplicaNode>& replica_nodes,
                         base::Writer& writer) {
  writer.varint(replica_nodes.size());
  for (const model::ReplicaNode& replica_node : replica_nodes) {
    writer.varint(replica_node.node.value());
    writer.u64(replica_node.incarnation.value());
  }
}

void read_replica_nodes(base::Reader& in, std::vector<model::ReplicaNode>& replica_nodes) {
  const std::uint64_t count = in.varint();
  if (count > in.remaining() / kReplicaNodeBytesMin) {
    in.mark_bad();
    return;
  }
  for (std::uint64_t i = 0; i < count; ++i) {
    const auto node = read_id<model::NodeId>(in);
    replica_nodes.push_back({.node = node, .incarnation = model::Incarnation(in.u64())});
  }
}

void write_primary_config(const model::PrimaryConfig& primary_config, base::Writer& writer) {
  writer.varint(primary_config.serial);
  writer.varint(primary_config.epoch.value());
  writer.varint(primary_config.primary.value());
  writer.varint(primary_config.backups.size());
  for (const model::NodeId backup : primary_config.backups) {
    writer.varint(backup.value());
  }
  std::string members;
  encode_configuration(primary_config.members, members);
  writer.bytes(members);
  write_replication(primary_config.rules, writer);
  writer.u8(primary_config.is_handed_over ? 1 : 0);
  writer.varint(primary_config.ends_of.value());
  writer.varint(primary_config.ends.size());
  for (const model::EpochEnd& end : primary_config.ends) {
    writer.varint(end.epoch.value());
    writer.varint(end.last.value());
  }
}

// Whether each named node is a voter and is named only once.
bool names_voters(const model::PrimaryConfig& primary_config) {
  const auto named = std::ranges::count_if(primary_config.members.voters, [&](const auto& voter) {
    return primary_config.names(voter.id);
  });
  return static_cast<std::size_t>(named) == primary_config.backups.size() + 1;
}

void read_primary_config(base::Reader& in, model::PrimaryConfig& primary_config) {
  primary_config.serial = in.varint();
  primary_config.epoch = model::Term(in.varint());
  primary_config.primary = read_id<model::NodeId>(in);
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    primary_config.backups.push_back(read_id<model::NodeId>(in));
  }
  primary_config.members = decode_configuration(in.bytes()).value_or(model::Configuration());
  read_replication(in, primary_config.rules);
  primary_config.is_handed_over = in.u8() != 0;
  primary_config.ends_of = model::Term(in.varint());
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const model::Term epoch(in.varint());
    primary_config.ends.push_back({epoch, model::LogIndex(in.varint())});
  }
  if (!model::descriptor_of(primary_config.rules).has_external_configuration ||
      !names_voters(primary_config)) {
    in.mark_bad();
  }
}

void read_primary_backup(base::Reader& in, model::ShardRecord& record) {
  auto primary_config = std::make_shared<model::PrimaryConfig>();
  read_primary_config(in, *primary_config);
  record.primary_config = {std::move(primary_config)};
  record.lost.node = read_id<model::NodeId>(in);
  record.lost.epoch = model::Term(in.varint());
  record.lost.from = model::LogIndex(in.varint());
  record.lost.count = in.varint();
}

void read_shard(base::Reader& in, std::uint8_t version, model::ShardRecord& record) {
  record.id = model::ShardId(in.varint());
  read_bounds(in, record.bounds);
  read_replica_nodes(in, record.initial_members);
  read_replica_nodes(in, record.replica_nodes);
  const std::uint8_t state = in.u8();
  record.expected = state == kExpected;
  record.merged = state == kMerged;
  if (state > kMerged) {
    in.mark_bad();
  }
  if (version == kShardWithPrimaryConfig) {
    read_primary_backup(in, record);
  }
}

void write_texts(const std::map<std::string, std::string>& texts, base::Writer& writer) {
  writer.varint(texts.size());
  for (const auto& [name, value] : texts) {
    writer.bytes(name);
    writer.bytes(value);
  }
}

void read_texts(base::Reader& in, std::map<std::string, std::string>& texts) {
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    const std::string name(in.bytes());
    texts[name] = in.bytes();
  }
}

void read_node(base::Reader& in, std::uint8_t version, model::NodeRecord& record) {
  record.id = read_id<model::NodeId>(in);
  record.draining = in.u8() != 0;
  read_texts(in, record.labels);
  read_texts(in, record.cluster_addresses);
  if (version == kNodeWithEtcdUrls) {
    read_texts(in, record.etcd_urls);
    if (record.etcd_urls.empty()) {
      in.mark_bad();
    }
  }
}

void read_recovery(base::Reader& in, model::RecoveryRecord& record) {
  record.id.shard = model::ShardId(in.varint());
  record.successor = model::ShardId(in.varint());
  record.survivor.node = read_id<model::NodeId>(in);
  record.survivor.incarnation = model::Incarnation(in.u64());
}

void read_order(base::Reader& in, model::ManualPlacementRecord& record) {
  record.id.shard = model::ShardId(in.varint());
  const std::uint8_t kind = in.u8();
  const std::uint8_t state = in.u8();
  if (kind < static_cast<std::uint8_t>(model::ManualPlacementKind::move) ||
      kind > static_cast<std::uint8_t>(model::ManualPlacementKind::merge) ||
      state > static_cast<std::uint8_t>(model::ManualPlacementState::failed)) {
    in.mark_bad();
  }
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): it has a fixed type
  record.id.kind = static_cast<model::ManualPlacementKind>(kind);
  record.state = static_cast<model::ManualPlacementState>(state);
  record.from = read_id<model::NodeId>(in);
  record.to = read_id<model::NodeId>(in);
  record.since = base::WallTime::from_milliseconds(static_cast<std::int64_t>(in.u64()));
  record.reason = in.bytes();
}

void read_cache(base::Reader& in, model::CacheRecord& record) {
  record.id.keyspace = read_id<model::KeyspaceId>(in);
  record.version = in.varint();
  record.limit.bytes = in.varint();
  record.limit.policy = read_choice_up_to(in, model::EvictionPolicy::volatile_ttl);
}

void read_settings(base::Reader& in, model::SettingsRecord& record) {
  record.timeouts.lease_ms = in.u32();
  record.timeouts.election_ms = in.u32();
  record.prefer_leader = in.bytes();
  while (in.ok() && in.remaining() > 0) {
    std::vector<std::string>& addresses = record.sites[std::string(in.bytes())];
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      addresses.emplace_back(in.bytes());
    }
  }
  if (!record.timeouts.is_valid()) {
    in.mark_bad();
  }
}

void read_stores(base::Reader& in, std::uint8_t version, model::StoresRecord& record) {
  while (in.ok() && in.remaining() > 0) {
    model::ObjectStoreRecord& store = record.by_name[std::string(in.bytes())];
    store.url = in.bytes();
    store.folder = in.bytes();
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      store.dropped.insert(read_id<model::KeyspaceId>(in));
    }
    store.state = version == kStoresWithState ? in.bytes() : base::ByteView();
    if (!decode_store_state(store.state).has_value()) {
      in.mark_bad();
    }
  }
}

}  // namespace

std::string directory_key(model::KeyspaceId keyspace) {
  return key_of(Kind::keyspace, keyspace.value());
}
std::string directory_key(model::ShardId shard) { return key_of(Kind::shard, shard.value()); }
std::string directory_key(model::NodeId node) { return key_of(Kind::node, node.value()); }

std::string directory_key(model::RecoveryId recovery) {
  return key_of(Kind::recovery, recovery.shard.value());
}

std::string directory_key(model::ManualPlacementId order) {
  return key_of(Kind::order, order.shard.value()) + static_cast<char>(order.kind);
}

std::string encode(const model::ShardRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(record.primary_config ? kShardWithPrimaryConfig : kDirectoryFormat);
  writer.varint(record.id.value());
  write_bounds(record.bounds, writer);
  write_replica_nodes(record.initial_members, writer);
  write_replica_nodes(record.replica_nodes, writer);
  writer.u8(record.expected ? kExpected : record.merged ? kMerged : 0);
  if (record.primary_config) {
    write_primary_config(*record.primary_config, writer);
    writer.varint(record.lost.node.value());
    writer.varint(record.lost.epoch.value());
    writer.varint(record.lost.from.value());
    writer.varint(record.lost.count);
  }
  return out;
}

std::string encode(const model::NodeRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(record.etcd_urls.empty() ? kDirectoryFormat : kNodeWithEtcdUrls);
  writer.varint(record.id.value());
  writer.u8(record.draining ? 1 : 0);
  write_texts(record.labels, writer);
  write_texts(record.cluster_addresses, writer);
  if (!record.etcd_urls.empty()) {
    write_texts(record.etcd_urls, writer);
  }
  return out;
}

std::string encode(const model::RecoveryRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.varint(record.id.shard.value());
  writer.varint(record.successor.value());
  writer.varint(record.survivor.node.value());
  writer.u64(record.survivor.incarnation.value());
  return out;
}

std::string encode(const model::ManualPlacementRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.varint(record.id.shard.value());
  writer.u8(static_cast<std::uint8_t>(record.id.kind));
  writer.u8(static_cast<std::uint8_t>(record.state));
  writer.varint(record.from.value());
  writer.varint(record.to.value());
  writer.u64(static_cast<std::uint64_t>(record.since.as_milliseconds()));
  writer.bytes(record.reason);
  return out;
}

std::string directory_key(model::StandbyId /*standby*/) { return key_of(Kind::standby, 0); }

std::string encode(const model::StandbyRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.u8(static_cast<std::uint8_t>(record.role));
  writer.bytes(record.pairing);
  return out;
}

std::string directory_key(model::SettingsId /*settings*/) { return key_of(Kind::settings, 0); }

std::string encode(const model::SettingsRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.u32(record.timeouts.lease_ms);
  writer.u32(record.timeouts.election_ms);
  writer.bytes(record.prefer_leader);
  for (const auto& [site, addresses] : record.sites) {
    writer.bytes(site);
    writer.varint(addresses.size());
    for (const std::string& address : addresses) {
      writer.bytes(address);
    }
  }
  return out;
}

std::string directory_key(model::AccessId /*access*/) { return key_of(Kind::access, 0); }

std::string encode(const model::AccessRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.bytes(record.contents == nullptr ? base::ByteView() : base::ByteView(*record.contents));
  return out;
}

std::string directory_key(model::CacheId cache) {
  return key_of(Kind::cache, cache.keyspace.value());
}

std::string encode(const model::CacheRecord& record) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.varint(record.id.keyspace.value());
  writer.varint(record.version);
  writer.varint(record.limit.bytes);
  writer.u8(static_cast<std::uint8_t>(record.limit.policy));
  return out;
}

std::string directory_key(model::StoresId /*stores*/) { return key_of(Kind::stores, 0); }

std::string encode(const model::StoresRecord& record) {
  std::string out;
  base::Writer writer(out);
  const bool has_state = std::ranges::any_of(
      record.by_name, [](const auto& each) { return !each.second.state.empty(); });
  writer.u8(has_state ? kStoresWithState : kDirectoryFormat);
  for (const auto& [name, store] : record.by_name) {
    writer.bytes(name);
    writer.bytes(store.url);
    writer.bytes(store.folder);
    writer.varint(store.dropped.size());
    for (const model::KeyspaceId keyspace : store.dropped) {
      writer.varint(keyspace.value());
    }
    if (has_state) {
      writer.bytes(store.state);
    }
  }
  return out;
}

std::string encode_directory_head(const model::Directory& directory) {
  std::string out;
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  writer.varint(directory.next_keyspace.value());
  writer.varint(directory.next_shard.value());
  return out;
}

base::Status decode_directory_record(base::ByteView key, base::ByteView value,
                                     model::Directory& directory) {
  base::Reader in(value);
  const std::uint8_t version = in.u8();
  const bool is_keyspace = key.starts_with(static_cast<char>(Kind::keyspace));
  const bool is_shard = key.starts_with(static_cast<char>(Kind::shard));
  const bool is_node = key.starts_with(static_cast<char>(Kind::node));
  const bool is_known = version == kDirectoryFormat ||
                        (is_keyspace && is_keyspace_format(version)) ||
                        (version == kNodeWithEtcdUrls && is_node) ||
                        (version == kStoresWithState && key == directory_key(model::StoresId())) ||
                        (version == kShardWithPrimaryConfig && is_shard) ||
                        (version == kHeadWithSteps && key == kDirectoryHead);
  if (in.ok() && !is_known) {
    return base::fail(base::ErrorCode::format_unknown, "record of the directory");
  }
  bool known = true;
  if (key == kDirectoryHead) {
    directory.next_keyspace = read_id<model::KeyspaceId>(in);
    directory.next_shard = model::ShardId(in.varint());
    if (version == kHeadWithSteps) {
      static_cast<void>(read_steps(in));  // used only by incremental readers
    }
  } else if (is_keyspace) {
    read_keyspace(in, version, directory.keyspaces.emplace_back());
    known = key == directory_key(directory.keyspaces.back().id);
  } else if (is_shard) {
    read_shard(in, version, directory.shards.emplace_back());
    known = key == directory_key(directory.shards.back().id);
  } else if (is_node) {
    read_node(in, version, directory.nodes.emplace_back());
    known = key == directory_key(directory.nodes.back().id);
  } else if (key.starts_with(static_cast<char>(Kind::recovery))) {
    read_recovery(in, directory.recoveries.emplace_back());
    known = key == directory_key(directory.recoveries.back().id);
  } else if (key.starts_with(static_cast<char>(Kind::order))) {
    read_order(in, directory.orders.emplace_back());
    known = key == directory_key(directory.orders.back().id);
  } else if (key.starts_with(static_cast<char>(Kind::cache))) {
    read_cache(in, directory.caches.emplace_back());
    known = key == directory_key(directory.caches.back().id);
  } else if (key == directory_key(model::StandbyId())) {
    directory.standby = {.role = static_cast<model::ClusterRole>(in.u8()),
                         .pairing = std::string(in.bytes())};
    known = directory.standby.role <= model::ClusterRole::fenced;
  } else if (key == directory_key(model::SettingsId())) {
    read_settings(in, directory.settings);
  } else if (key == directory_key(model::AccessId())) {
    directory.access.contents = std::make_shared<const std::string>(in.bytes());
  } else if (key == directory_key(model::StoresId())) {
    read_stores(in, version, directory.stores);
  } else {
    known = false;
  }
  if (!in.finished() || !known) {
    return base::fail(base::ErrorCode::malformed, "record of the directory");
  }
  return {};
}

void sort_directory(model::Directory& directory) {
  std::ranges::sort(directory.keyspaces, {}, &model::KeyspaceRecord::id);
  std::ranges::sort(directory.shards, {}, [](const model::ShardRecord& shard) {
    return std::tie(shard.bounds.keyspace, shard.bounds.lower);
  });
  std::ranges::sort(directory.nodes, {}, &model::NodeRecord::id);
  std::ranges::sort(directory.recoveries, {}, &model::RecoveryRecord::id);
  std::ranges::sort(directory.orders, {}, &model::ManualPlacementRecord::id);
  std::ranges::sort(directory.caches, {}, &model::CacheRecord::id);
}

void encode_bounds(const model::ShardBounds& bounds, std::string& out) {
  base::Writer writer(out);
  writer.u8(kDirectoryFormat);
  write_bounds(bounds, writer);
}

base::Result<model::ShardBounds> decode_bounds(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kDirectoryFormat) {
    return base::fail(base::ErrorCode::format_unknown, "bounds of a shard");
  }
  model::ShardBounds bounds;
  read_bounds(in, bounds);
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "bounds of a shard");
  }
  return bounds;
}

}  // namespace ostraka::codec
