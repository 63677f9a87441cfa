#include "replication/replica_store/recovery/recovery.h"

#include "codec/cluster/directory.h"
#include "codec/log/configuration.h"
#include "codec/log/entry.h"
#include "port/engine_cache.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::store {
namespace {

bool is_new(const kv::AppliedState& applied, const port::RecoveredLog& log) {
  return applied.index.is_none() && log.start.is_none() && log.entries.empty() &&
         log.hard_state == protocol::HardState{};
}

// Whether the log holds the exact entry that the state was applied up to and, with slots, all
// entries before it. An entry accepted after a gap may sit at the index where a snapshot ends.
bool matches(const kv::AppliedState& applied, const port::RecoveredLog& log) {
  if (applied.index == log.start) {
    return applied.term == log.start_term || applied.index.is_none();
  }
  const auto found = std::lower_bound(
      log.entries.begin(), log.entries.end(), applied.index,
      [](const port::LogEntry& entry, model::LogIndex index) { return entry.meta.index < index; });
  const auto before = static_cast<std::uint64_t>(found - log.entries.begin());
  return found != log.entries.end() && found->meta.index == applied.index &&
         found->meta.term == applied.term && before == applied.index - log.start - 1;
}

port::LogEntry first_entry(std::uint64_t index, protocol::EntryKind kind, std::string payload) {
  port::LogEntry entry;
  entry.meta.index = model::LogIndex(index);
  entry.meta.term = model::Term(1);
  entry.meta.kind = kind;
  entry.meta.payload_bytes = static_cast<std::uint32_t>(payload.size());
  entry.payload = base::Buffer::take(std::move(payload));
  return entry;
}

// Entry 1 of every shard is its initial configuration and entry 2 its key range, identical on every
// member. The term before the first election is 1.
port::LogWrite bootstrap(const model::Configuration& initial,
                         const std::optional<model::ShardBounds>& bounds) {
  std::string members;
  codec::encode_configuration(initial, members);
  port::LogWrite write;
  write.entries.push_back(first_entry(1, protocol::EntryKind::configuration, std::move(members)));
  if (bounds.has_value()) {
    std::string encoded;
    codec::encode_bounds(*bounds, encoded);
    std::string payload;
    codec::EntryBuilder builder(payload);
    builder.begin({.type = codec::EntryType::define_shard});
    builder.add_command(encoded);
    builder.finish();
    write.entries.push_back(first_entry(2, protocol::EntryKind::data, std::move(payload)));
  }
  write.hard_state = protocol::HardState{model::Term(1), {}, {}};
  return write;
}

class NullApplyListener final : public kv::ApplyListener {
 public:
  std::vector<model::ShardId> children;
  bool waits = false;  // for another shard's replica, which is opened later

 private:
  void on_result(model::SessionId /*session*/, model::Serial /*serial*/,
                 const base::Result<base::ByteView>& /*results*/) override {}
  void on_state_hash(model::LogIndex /*index*/, std::uint64_t /*hash*/) override {}
  void on_split(model::ShardId child) override { children.push_back(child); }
  [[nodiscard]] base::Status prepare_absorb(model::ShardId /*right*/,
                                            model::LogIndex /*frozen_at*/) override {
    waits = true;
    return base::fail(base::ErrorCode::busy, "the other shard is not open yet");
  }
};

// The first command of the entry, if the entry has this type.
std::optional<base::ByteView> body_of(const port::LogEntry& entry, codec::EntryType type) {
  if (entry.meta.kind != protocol::EntryKind::data) {
    return std::nullopt;
  }
  codec::EntryReader reader(entry.payload.view());
  const base::Result<codec::EntryHeader> header = reader.header();
  base::ByteView body;
  if (!header.has_value() || header->type != type || !reader.next(body).value_or(false)) {
    return std::nullopt;
  }
  return body;
}

std::optional<model::ShardId> split_off_by(const port::LogEntry& entry) {
  const std::optional<base::ByteView> body = body_of(entry, codec::EntryType::split_shard);
  if (!body.has_value()) {
    return std::nullopt;
  }
  const auto split = codec::decode_split(*body);
  return split.has_value() ? std::optional(split->child) : std::nullopt;
}

}  // namespace

base::Result<Recovery> recover(const kv::AppliedState& applied, port::RecoveredLog log,
                               const std::shared_ptr<const model::Configuration>& initial,
                               bool keeps_slots, const std::optional<model::ShardBounds>& bounds) {
  Recovery recovery;
  if (is_new(applied, log) && initial != nullptr) {
    recovery.first_write = bootstrap(*initial, bounds);
    log.entries = recovery.first_write->entries;
    log.hard_state = *recovery.first_write->hard_state;
  }
  if (applied.index < log.start) {
    return base::fail(base::ErrorCode::corruption, "the log starts behind the checkpoint");
  }
  if (!matches(applied, log)) {
    // A snapshot was installed, and the process ended before the log was reset. The state is
    // committed; the conflicting log entries are not.
    if (keeps_slots) {
      // An acceptor has promised to remember the slots that it accepted after the snapshot.
      std::erase_if(log.entries, [&applied](const port::LogEntry& entry) {
        return entry.meta.index <= applied.index;
      });
    } else {
      log.entries.clear();
    }
    // Even if the log is gone (salvage.h), a new leader's term must not be below the applied term.
    log.hard_state.term = std::max(log.hard_state.term, applied.term);
    log.start = applied.index;
    log.start_term = applied.term;
    recovery.reset_log = replica::LogPosition{applied.index, applied.term};
  }
  protocol::Recovered& recovered = recovery.recovered;
  recovered.hard_state = log.hard_state;
  recovered.applied = applied.index;
  recovered.snapshot.index = log.start;
  recovered.snapshot.term = log.start_term;
  recovered.snapshot.configuration = applied.configuration;
  if (recovered.snapshot.configuration == nullptr) {
    recovered.snapshot.configuration = initial != nullptr && log.start.is_none()
                                           ? initial
                                           : std::make_shared<const model::Configuration>();
  }
  recovered.entries.reserve(log.entries.size());
  for (port::LogEntry& entry : log.entries) {
    recovered.entries.push_back(entry.meta);
    if (entry.meta.kind == protocol::EntryKind::configuration) {
      OSTRAKA_ASSIGN(model::Configuration configuration,
                     codec::decode_configuration(entry.payload.view()));
      recovered.configurations.push_back(
          {entry.meta.index,
           std::make_shared<const model::Configuration>(std::move(configuration))});
    }
    if (entry.meta.index > applied.index) {
      recovery.unapplied.push_back(std::move(entry));
    }
  }
  return recovery;
}

base::Result<std::vector<model::ShardId>> apply_splits(kv::StateMachine& state, Recovery& recovery,
                                                       const IsWanted& is_wanted) {
  std::vector<port::LogEntry>& unapplied = recovery.unapplied;
  NullApplyListener nobody;
  auto rest = unapplied.begin();
  for (auto entry = unapplied.begin(); entry != unapplied.end() && !nobody.waits; ++entry) {
    const std::optional<model::ShardId> child = split_off_by(*entry);
    // A repeated split request appears in the log again, and need not be committed at that index.
    if (!child.has_value() || std::ranges::find(nobody.children, *child) != nobody.children.end() ||
        !is_wanted(*child)) {
      continue;
    }
    port::EngineMisses misses;  // the replica fetches them once it is open
    const port::EngineCache::TableMissScope scope(&misses);
    const base::Status applied = state.apply({rest, entry + 1}, nobody);
    nobody.waits = nobody.waits || !misses.empty();
    if (!applied.has_value() && !nobody.waits) {
      return std::unexpected(applied.error());
    }
    rest = entry + 1;
  }
  if (rest != unapplied.begin()) {
    recovery.recovered.applied = state.applied();
    std::erase_if(unapplied, [&state](const port::LogEntry& entry) {
      return entry.meta.index <= state.applied();
    });
  }
  return std::move(nobody.children);
}

base::Status check_replay_from_start(const port::RecoveredLog& log, port::Engine& engine,
                                     const kv::SessionLimits& sessions) {
  if (!log.start.is_none()) {
    return base::fail(base::ErrorCode::not_found, "the log of a piece without its state");
  }
  const bool gives_keys_away = std::ranges::any_of(log.entries, [](const port::LogEntry& entry) {
    return body_of(entry, codec::EntryType::split_shard).has_value() ||
           body_of(entry, codec::EntryType::merge_shards).has_value();
  });
  if (!gives_keys_away || log.entries.size() < kBootstrapIndex.value()) {
    return {};
  }
  const std::optional<base::ByteView> definition =
      body_of(log.entries[kBootstrapIndex.value() - 1], codec::EntryType::define_shard);
  if (!definition.has_value()) {
    return {};
  }
  OSTRAKA_ASSIGN(const model::ShardBounds founded, codec::decode_bounds(*definition));
  OSTRAKA_ASSIGN(const std::vector<model::ShardId> stored, kv::shards_in(engine));
  for (const model::ShardId shard : stored) {
    kv::StateMachineOptions options;
    options.learns_bounds = shard != model::kMetaShard;
    options.cache_bytes = 0;
    kv::StateMachine other(shard, engine, sessions, options);
    OSTRAKA_TRY(other.load());
    if (other.bounds().has_value() && other.bounds()->epoch > founded.epoch &&
        overlap(*other.bounds(), founded)) {
      return base::fail(base::ErrorCode::not_found, "a newer shard holds some of its keys");
    }
  }
  return {};
}

base::Status bootstrap_shard(kv::StateMachine& state, Recovery& recovery) {
  protocol::Recovered& recovered = recovery.recovered;
  if (!recovered.snapshot.index.is_none() || recovered.entries.size() < kBootstrapIndex.value() ||
      recovered.configurations.empty()) {
    return {};
  }
  std::vector<port::LogEntry>& unapplied = recovery.unapplied;
  const auto rest = std::ranges::find_if(
      unapplied, [](const port::LogEntry& entry) { return entry.meta.index > kBootstrapIndex; });
  if (rest != unapplied.begin()) {
    NullApplyListener nobody;
    OSTRAKA_TRY(state.apply({unapplied.begin(), rest}, nobody));
    unapplied.erase(unapplied.begin(), rest);
  }
  recovered.applied = std::max(recovered.applied, kBootstrapIndex);
  recovered.snapshot = {kBootstrapIndex, recovered.entries[kBootstrapIndex.value() - 1].term,
                        recovered.configurations.front().configuration};
  std::erase_if(recovered.entries,
                [](const auto& entry) { return entry.index <= kBootstrapIndex; });
  std::erase_if(recovered.configurations,
                [](const auto& at) { return at.index <= kBootstrapIndex; });
  return {};
}

}  // namespace ostraka::store
