#include "node/redis/invalidation_frames.h"

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

// A subscriber without an answer for this long invalidates everything. Shorter: a slow node makes
// clients read more. Longer: stale entries survive longer when a leader fails.
constexpr base::Duration kTrust = base::Duration::milliseconds(1500);
// A subscription expires after this long. It exceeds kTrust by more than the clock drift.
constexpr base::Duration kInterest = base::Duration::seconds(3);
// A frame of this size is sent without waiting for the end of the turn.
constexpr std::size_t kFrameBytes = std::size_t{1} << 20;
// In place of a writer, which is 0 or odd: the keyspace of the following keys.
constexpr std::uint64_t kKeyspaceMarker = 2;

}  // namespace

InvalidationFrames::InvalidationFrames(port::Executor& executor, peer::Transport& transport,
                                       gateway::resp::Tracking& tracking,
                                       std::function<model::ClusterVersion()> version,
                                       std::uint64_t seed)
    : executor_(executor),
      transport_(transport),
      tracking_(tracking),
      version_(std::move(version)),
      last_series_(seed),
      turn_end_(executor, [this] { send(); }) {
  tracking_.set_peers(this);
}

InvalidationFrames::~InvalidationFrames() { tracking_.set_peers(nullptr); }

void InvalidationFrames::notify(model::KeyspaceId keyspace, std::optional<base::ByteView> key,
                                std::uint64_t writer) {
  if (listeners_.empty()) {
    return;
  }
  if (!key) {
    changes_.clear();
    for (auto& [node, listener] : listeners_) {
      listener.series = ++last_series_;
    }
    turn_end_.ask();
    return;
  }
  base::Writer out(changes_);
  if ((changes_.empty() || keyspace != last_keyspace_) &&
      version_() >= model::kClusterVersionPermissions) {
    out.u64(kKeyspaceMarker);
    out.u32(keyspace.value());
  }
  last_keyspace_ = keyspace;
  out.u64(writer);
  out.bytes(*key);
  if (changes_.size() >= kFrameBytes) {
    send();
  } else {
    turn_end_.ask();
  }
}

bool InvalidationFrames::are_all_reporting() const {
  const base::Instant now = executor_.now();
  for (const model::NodeId peer : connected_) {
    const auto source = sources_.find(peer);
    if (source == sources_.end() || now - source->second.requested_at > kTrust) {
      return false;
    }
  }
  return true;
}

void InvalidationFrames::send() {
  const std::string changes = std::exchange(changes_, {});
  for (auto& [node, listener] : listeners_) {
    if (!send_to(node, listener, 0, changes)) {
      listener.series = ++last_series_;
    }
  }
}

bool InvalidationFrames::send_to(model::NodeId node, Listener& listener, std::int64_t answers,
                                 const std::string& changes) {
  std::string body;
  base::Writer out(body);
  out.u64(listener.series);
  out.i64(answers);
  body += changes;
  return transport_.send_frame(node, peer::Channel::bulk, peer::FrameType::written_keys,
                               model::ShardId{}, body);
}

bool InvalidationFrames::on_frame(model::NodeId from, peer::FrameType type, base::ByteView body) {
  base::Reader in(body);
  if (type == peer::FrameType::ask_written_keys) {
    on_subscribe_request(from, in);
    return true;
  }
  if (type == peer::FrameType::written_keys) {
    on_invalidations(from, in);
    return true;
  }
  return false;
}

void InvalidationFrames::on_subscribe_request(model::NodeId from, base::Reader& in) {
  const std::int64_t requested_at = in.i64();
  if (!in.ok()) {
    return;
  }
  const base::Instant now = executor_.now();
  Listener& listener = listeners_[from];
  if (now >= listener.until) {
    listener.series = ++last_series_;  // nothing was sent meanwhile
  }
  listener.until = now + kInterest;
  if (!changes_.empty()) {
    send();  // preserves the order
  }
  if (!send_to(from, listener, requested_at, {})) {
    listener.series = ++last_series_;
  }
}

void InvalidationFrames::on_invalidations(model::NodeId from, base::Reader& in) {
  const std::uint64_t series = in.u64();
  const std::int64_t requested_at = in.i64();
  if (!in.ok() || !connected_.contains(from)) {
    return;
  }
  Source& source = sources_[from];
  if (source.series != series) {
    source.series = series;
    on_invalidations_missed();
  }
  if (requested_at != 0) {
    source.requested_at = base::Instant::from_nanoseconds(requested_at);
  }
  model::KeyspaceId keyspace;
  while (in.remaining() > 0) {
    std::uint64_t writer = in.u64();
    if (writer == kKeyspaceMarker) {
      keyspace = model::KeyspaceId(in.u32());
      writer = in.u64();
    }
    const base::ByteView key = in.bytes();
    if (!in.ok()) {
      on_invalidations_missed();
      return;
    }
    tracking_.on_written(keyspace, key, writer);
  }
}

void InvalidationFrames::on_peer(model::NodeId peer, bool connected) {
  if (connected) {
    connected_.insert(peer);
  } else {
    connected_.erase(peer);
    listeners_.erase(peer);
    sources_.erase(peer);
  }
  // A new peer may serve a read before it sends invalidations, and a lost peer sends no more.
  on_invalidations_missed();
}

void InvalidationFrames::on_role(model::ShardId shard, bool leads) {
  const bool changes = leads ? led_.insert(shard).second : led_.erase(shard) > 0;
  if (changes) {
    tracking_.on_written_in_shard({}, std::nullopt, 0);
  }
}

// A BCAST client may have cached any sharded key, for example through another connection.
void InvalidationFrames::on_invalidations_missed() {
  if (!sharded_keyspaces_.empty() && tracking_.prefixes() > 0) {
    tracking_.on_all_written();
  } else {
    tracking_.on_invalidations_missed();
  }
}

void InvalidationFrames::follow_keyspaces(const model::Directory& directory) {
  std::vector<model::KeyspaceId> sharded;
  for (const model::ShardRecord& shard : directory.shards) {
    if (sharded.empty() || sharded.back() != shard.bounds.keyspace) {
      sharded.push_back(shard.bounds.keyspace);
    }
  }
  // No leader reports the keys of a dropped keyspace.
  if (!std::ranges::includes(sharded, sharded_keyspaces_)) {
    on_invalidations_missed();
  }
  // Until now, BCAST clients were not told of missed writes.
  if (sharded_keyspaces_.empty() && !sharded.empty() && tracking_.prefixes() > 0) {
    tracking_.on_all_written();
  }
  sharded_keyspaces_ = std::move(sharded);
}

void InvalidationFrames::tick(const model::Directory& directory) {
  follow_keyspaces(directory);
  const base::Instant now = executor_.now();
  std::erase_if(listeners_, [now](const auto& listener) { return now >= listener.second.until; });
  if (!tracking_.watches_shards()) {
    sources_.clear();
    checked_at_ = now;
    return;
  }
  if (version_() < model::kClusterVersionCollections) {
    return;
  }
  const auto silent = std::erase_if(
      sources_, [now](const auto& source) { return now - source.second.requested_at > kTrust; });
  // A peer that has never answered, or stays silent, is not among the sources.
  if (silent > 0 || (!are_all_reporting() && now - checked_at_ > kTrust)) {
    on_invalidations_missed();
    checked_at_ = now;
  } else if (are_all_reporting()) {
    checked_at_ = now;
  }
  std::string question;
  base::Writer(question).i64(now.as_nanoseconds());
  for (const model::NodeId peer : connected_) {
    // If the send fails, the peer will be treated as silent.
    static_cast<void>(transport_.send_frame(
        peer, peer::Channel::bulk, peer::FrameType::ask_written_keys, model::ShardId{}, question));
  }
}

}  // namespace ostraka::node
