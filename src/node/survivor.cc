#include "node/survivor.h"

#include "base/prng.h"
#include "leaderless/service.h"
#include "node/internal/engine_choice.h"
#include "node/internal/node_context.h"
#include "node/internal/origin.h"
#include "wal/data_directory.h"
#include "wal/wal.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::node {

class Survivor::Impl {
 public:
  Impl(port::Executor& executor, port::FileSystem& files) : executor_(executor), files_(files) {}

  [[nodiscard]] base::Status open(EngineFactory open_engine, const std::string& engine,
                                  std::uint64_t seed);
  [[nodiscard]] const SurvivorReport& report() const { return report_; }
  void recover(std::move_only_function<void(base::Status)> on_done);

 private:
  [[nodiscard]] base::Status examine(const protocol::Engine& engine);
  [[nodiscard]] base::Status salvage_leaderless();
  [[nodiscard]] base::Status finish();

  port::Executor& executor_;
  port::FileSystem& files_;
  wal::Identity identity_;
  wal::Identity next_;
  Origin origin_;
  SurvivorReport report_;
  model::Member self_;           // as it will be
  bool has_leaderless_ = false;  // in the log
  std::unique_ptr<port::Engine> engine_;
  std::unique_ptr<store::Salvage> salvage_;
};

base::Status Survivor::Impl::open(EngineFactory open_engine, const std::string& engine,
                                  std::uint64_t seed) {
  OSTRAKA_ASSIGN(const std::optional<wal::DirectoryState> state,
                 wal::examine_data_directory(files_));
  if (!state.has_value()) {
    return base::fail(base::ErrorCode::not_found, "no member's data is here");
  }
  identity_ = state->identity;
  OSTRAKA_ASSIGN(const protocol::Engine* const known,
                 engine_of_directory(identity_.engine, engine));
  OSTRAKA_ASSIGN(origin_, read_origin(files_));
  report_.name = origin_.name;
  report_.engine = known->name;
  report_.cluster = identity_.cluster;
  report_.barred = state->barred;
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
  if (decides_alone && members.size() == 1 && report_.barred.empty()) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("'{}' is the only member of its cluster and needs no other: start "
                    "it with 'ostraka server'",
                    origin_.name));
  }
  self_ = *self;
  self_.incarnation = next_.incarnation;
  return {};
}

void Survivor::Impl::recover(std::move_only_function<void(base::Status)> on_done) {
  if (report_.applied) {
    on_done(finish());
    return;
  }
  if (base::Status begun = wal::begin_identity_change(files_, next_); !begun.has_value()) {
    on_done(std::move(begun));
    return;
  }
  if (base::Status kept = has_leaderless_ ? salvage_leaderless() : base::Status();
      !kept.has_value()) {
    on_done(std::move(kept));
    return;
  }
  salvage_->carry_out(self_, [this, done = std::move(on_done)](base::Status applied) mutable {
    done(applied.has_value() ? finish() : std::move(applied));
  });
}

base::Status Survivor::Impl::salvage_leaderless() {
  wal::Options options;
  options.identity = identity_.incarnation.value();
  OSTRAKA_ASSIGN(const std::unique_ptr<wal::Wal> log,
                 wal::Wal::open(files_, executor_, options, [](const base::Error&) {}));
  return leaderless::salvage(*log, *engine_);
}

// The engine's checkpoint holds everything.
base::Status Survivor::Impl::finish() {
  OSTRAKA_TRY(files_.remove_tree(wal::Options{}.folder));
  origin_.joined = false;
  origin_.members = {};
  origin_.members.voters.push_back(self_);
  OSTRAKA_TRY(write_origin(files_, origin_));
  return wal::finish_identity_change(files_);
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

const SurvivorReport& Survivor::report() const { return impl_->report(); }

void Survivor::recover(std::move_only_function<void(base::Status)> on_done) {
  impl_->recover(std::move(on_done));
}

}  // namespace ostraka::node
