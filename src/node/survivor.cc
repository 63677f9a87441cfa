#include "node/survivor.h"

#include "base/prng.h"
#include "cluster/membership/engine_choice.h"
#include "cluster/membership/origin.h"
#include "node/lifecycle/node_context.h"
#include "node/recovery/contribution.h"
#include "node/recovery/survivor_directory.h"
#include "replication/replica_store/recovery/keyspace_shard_salvage.h"
#include "routing/leaderless/service.h"
#include "storage/tables/table_fetcher.h"
#include "storage/wal/data_directory.h"
#include "storage/wal/wal.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::node {

class Survivor::Impl {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  Impl(port::Executor& executor, port::FileSystem& files) : executor_(executor), files_(files) {}

  [[nodiscard]] base::Status open(EngineFactory open_engine, const std::string& engine,
                                  std::uint64_t seed);
  [[nodiscard]] const SurvivorReport& report() const { return report_; }
  void recover(OnDone on_done);
  void contribute(OnDone on_done);
  [[nodiscard]] store::SalvageGaps gaps() const;
  tables::OpenStore open_store;

 private:
  [[nodiscard]] base::Status examine(const protocol::Engine& engine);
  [[nodiscard]] base::Status salvage_leaderless();
  void salvage_keyspaces(OnDone on_done);
  void give_up_meta_shard(OnDone on_done);
  [[nodiscard]] base::Status finish();
  [[nodiscard]] base::Status finish_contribution();
  // A run that only finishes an earlier run does not know, and leaves the decision to the server.
  [[nodiscard]] bool may_have_deferred() const {
    return keyspace_shards_ == nullptr || !keyspace_shards_->gaps().deferred.empty();
  }

  port::Executor& executor_;
  port::FileSystem& files_;
  wal::Identity identity_;
  wal::Identity next_;
  cluster::Origin origin_;
  SurvivorReport report_;
  model::Member self_;           // this node in the new cluster
  bool has_leaderless_ = false;  // the log has leaderless records
  std::unique_ptr<port::Engine> engine_;
  tables::TableFetcher tables_{
      executor_,
      std::make_shared<tables::TableCache>(
          files_,
          [this](const std::string& url) {
            return open_store ? open_store(url) : base::fail(base::ErrorCode::unsupported, url);
          },
          tables::Options{.disk_cache_bytes = 0}),
      nullptr};
  std::unique_ptr<store::Salvage> salvage_;
  std::unique_ptr<store::KeyspaceShardSalvage> keyspace_shards_;
};

base::Status Survivor::Impl::open(EngineFactory open_engine, const std::string& engine,
                                  std::uint64_t seed) {
  OSTRAKA_ASSIGN(const std::optional<wal::DirectoryState> state,
                 wal::examine_data_directory(files_));
  OSTRAKA_ASSIGN(const bool has_marker, files_.exists(kContributionMarker));
  // With an identity and no pending identity change, the marker is left over from a completed join.
  report_.contributes = has_marker && (!state.has_value() || state->next.has_value());
  if (report_.contributes && !state.has_value()) {
    OSTRAKA_ASSIGN(origin_, cluster::read_origin(files_));
    report_.name = origin_.name;
    return {};
  }
  if (!state.has_value()) {
    return base::fail(base::ErrorCode::not_found, "the directory holds no member's data");
  }
  identity_ = state->identity;
  OSTRAKA_ASSIGN(const protocol::Engine* const known,
                 cluster::engine_of_directory(identity_.engine, engine));
  OSTRAKA_ASSIGN(origin_, cluster::read_origin(files_));
  report_.name = origin_.name;
  report_.engine = known->name;
  report_.cluster = identity_.cluster;
  report_.disabled_reason = state->disabled_reason;
  report_.begun = state->next.has_value();
  next_ = state->next.value_or(identity_);
  if (!report_.begun) {
    base::Prng prng(seed);
    next_.cluster = model::ClusterId(prng.next() | 1U);
    next_.incarnation = model::Incarnation(prng.next() | 1U);
  }
  OSTRAKA_ASSIGN(engine_, open_engine(files_, executor_));
  salvage_ = std::make_unique<store::Salvage>(*engine_, kShard);
  OSTRAKA_ASSIGN(const std::optional<model::Member> done, salvage_->done_for(next_.incarnation));
  if (report_.contributes) {
    return {};
  }
  if (report_.begun && done.has_value()) {
    report_.applied = true;
    self_ = *done;
    return {};
  }
  return examine(*known);
}

base::Status Survivor::Impl::examine(const protocol::Engine& engine) {
  wal::Options options;
  options.identity = identity_.incarnation.value();
  OSTRAKA_ASSIGN(const std::unique_ptr<wal::Wal> log,
                 wal::Wal::open(files_, executor_, options, [](const base::Error&) {}));
  OSTRAKA_ASSIGN(report_.found, salvage_->examine(*log, engine.keeps_slots));
  has_leaderless_ = log->pinned_bytes(leaderless::kJournalShard) > 0;
  const std::vector<model::Member>& members = report_.found.members;
  const auto self = std::ranges::find(members, identity_.node, &model::Member::id);
  const bool decides_alone = std::ranges::all_of(
      report_.found.voters,
      [this](const model::Member& voter) { return voter.id == identity_.node; });
  if (self == members.end()) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'{}' was removed from its cluster; recover a member of it", origin_.name));
  }
  if (decides_alone && members.size() == 1 && report_.disabled_reason.empty()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("'{}' is the only member of its cluster and needs no recovery: "
                                  "start it with 'ostraka server'",
                                  origin_.name));
  }
  self_ = *self;
  self_.incarnation = next_.incarnation;
  keyspace_shards_ =
      std::make_unique<store::KeyspaceShardSalvage>(*engine_, engine.keeps_slots, &tables_);
  OSTRAKA_ASSIGN(const store::KeyspaceShardSalvage::Found replicas,
                 keyspace_shards_->examine(*log, leaderless::kJournalShard));
  OSTRAKA_ASSIGN(const model::Directory directory,
                 directory_after(salvage_->state(), salvage_->unapplied()));
  report_.keyspaces = survey_keyspaces(directory, replicas, members, identity_.node);
  return {};
}

void Survivor::Impl::recover(OnDone on_done) {
  if (report_.contributes) {
    on_done(base::fail(base::ErrorCode::invalid_argument,
                       "this directory is being prepared to contribute its replicas: run the "
                       "command with --contribute, then start the server with --join"));
    return;
  }
  if (report_.applied) {
    on_done(finish());
    return;
  }
  salvage_keyspaces([this, done = std::move(on_done)](base::Status salvaged) mutable {
    if (!salvaged.has_value()) {
      done(std::move(salvaged));
      return;
    }
    salvage_->carry_out(
        self_,
        [this, ended = std::move(done)](base::Status applied) mutable {
          ended(applied.has_value() ? finish() : std::move(applied));
        },
        detach_directory);
  });
}

void Survivor::Impl::contribute(OnDone on_done) {
  if (report_.applied) {
    on_done(base::fail(base::ErrorCode::invalid_argument,
                       "this directory is being recovered as a new cluster: run the command "
                       "without --contribute"));
    return;
  }
  if (report_.contributes) {
    give_up_meta_shard(std::move(on_done));
    return;
  }
  salvage_keyspaces([this, done = std::move(on_done)](const base::Status& salvaged) mutable {
    if (base::Status marked = salvaged.has_value() ? mark_contribution(files_) : salvaged;
        !marked.has_value()) {
      done(std::move(marked));
      return;
    }
    give_up_meta_shard(std::move(done));
  });
}

// Steps 1 and 2.
void Survivor::Impl::salvage_keyspaces(OnDone on_done) {
  const auto begin = [this]() -> base::Status {
    OSTRAKA_TRY(unmark_contribution(files_));
    OSTRAKA_TRY(wal::begin_identity_change(files_, next_));
    return has_leaderless_ ? salvage_leaderless() : base::Status();
  };
  if (base::Status begun = begin(); !begun.has_value()) {
    on_done(std::move(begun));
    return;
  }
  keyspace_shards_->carry_out(std::move(on_done));
}

// The node will receive the meta shard of the cluster that it joins.
void Survivor::Impl::give_up_meta_shard(OnDone on_done) {
  if (salvage_ == nullptr) {  // an earlier run has already dropped the identity
    on_done(wal::drop_identity(files_, may_have_deferred()));
    return;
  }
  salvage_->erase([this, done = std::move(on_done)](base::Status erased) mutable {
    done(erased.has_value() ? finish_contribution() : std::move(erased));
  });
}

base::Status Survivor::Impl::finish_contribution() {
  OSTRAKA_TRY(files_.remove_tree(wal::Options{}.folder));
  OSTRAKA_TRY(
      cluster::write_origin(files_, {.name = origin_.name, .joined = false, .members = {}}));
  return wal::drop_identity(files_, may_have_deferred());
}

base::Status Survivor::Impl::salvage_leaderless() {
  wal::Options options;
  options.identity = identity_.incarnation.value();
  OSTRAKA_ASSIGN(const std::unique_ptr<wal::Wal> log,
                 wal::Wal::open(files_, executor_, options, [](const base::Error&) {}));
  return leaderless::salvage(*log, *engine_);
}

// The log can be removed, because the storage engine's checkpoint holds everything.
base::Status Survivor::Impl::finish() {
  OSTRAKA_TRY(files_.remove_tree(wal::Options{}.folder));
  origin_.joined = false;
  origin_.members = {};
  origin_.members.voters.push_back(self_);
  OSTRAKA_TRY(cluster::write_origin(files_, origin_));
  return wal::finish_identity_change(files_, may_have_deferred());
}

store::SalvageGaps Survivor::Impl::gaps() const {
  if (keyspace_shards_ == nullptr) {  // an earlier run has applied the logs
    return {};
  }
  store::SalvageGaps all = keyspace_shards_->gaps();
  if (salvage_->lost_entries() > 0) {
    all.lost_entries[kShard] = salvage_->lost_entries();
  }
  return all;
}

Survivor::Survivor(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Survivor::~Survivor() = default;

base::Result<std::unique_ptr<Survivor>> Survivor::open(port::Executor& executor,
                                                       port::FileSystem& files,
                                                       EngineFactory open_engine,
                                                       const std::string& engine,
                                                       std::uint64_t seed) {
  auto impl = std::make_unique<Impl>(executor, files);
  OSTRAKA_TRY(impl->open(std::move(open_engine), engine, seed));
  return std::unique_ptr<Survivor>(new Survivor(std::move(impl)));
}

void Survivor::set_stores(tables::OpenStore open_store) {
  impl_->open_store = std::move(open_store);
}

const SurvivorReport& Survivor::report() const { return impl_->report(); }

store::SalvageGaps Survivor::gaps() const { return impl_->gaps(); }

void Survivor::recover(std::move_only_function<void(base::Status)> on_done) {
  impl_->recover(std::move(on_done));
}

void Survivor::contribute(std::move_only_function<void(base::Status)> on_done) {
  impl_->contribute(std::move(on_done));
}

}  // namespace ostraka::node
