#include "cluster/standby/source/source.h"

#include "cluster/standby/parts.h"
#include "cluster/standby/source/messages.h"
#include "cluster/standby/source/source_job.h"

#include <map>
#include <utility>

namespace ostraka::standby {
namespace {

// A standby has three requests in flight, and abandons few. Each may hold a reader and a reply.
constexpr std::size_t kSourceJobsMax = 8;
constexpr base::Duration kSourceJobTime = base::Duration::seconds(4);

}  // namespace

base::Result<Pairing> pairing_for_standby(const model::Directory& directory, PairId pair) {
  OSTRAKA_ASSIGN(Pairing pairing, decode_pairing(directory.standby.pairing));
  if (pair.id == 0 || pairing.pair.id != pair.id) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      "the other cluster is not paired with this standby");
  }
  const model::ClusterRole role = directory.standby.role;
  if (pairing.pair.term != pair.term ||
      (role != model::ClusterRole::primary && role != model::ClusterRole::demoting)) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      "the other cluster is not the primary of this term");
  }
  for (const model::KeyspaceRecord& keyspace : directory.keyspaces) {
    if (keyspace.phase != model::MigrationPhase::serving) {
      return base::fail(base::ErrorCode::database_moves, "the primary is resharding a database");
    }
  }
  return pairing;
}

base::Status check_part_exists(const router::ShardMap& map, model::KeyspaceId part) {
  const model::KeyspaceRecord* const record = map.keyspace(part);
  if (part == kMetaPart || (record != nullptr && can_be_followed(*record))) {
    return {};
  }
  if (record != nullptr) {
    return base::fail(base::ErrorCode::invalid_argument, "the keyspace has no change stream");
  }
  return map.was_dropped(part)
             ? base::fail(base::ErrorCode::not_found, "the primary has dropped the keyspace")
             : base::fail(base::ErrorCode::stale_epoch, "a node of the primary lacks a keyspace");
}

class Source::Impl {
 public:
  explicit Impl(Dependencies dependencies)
      : dependencies_(std::move(dependencies)),
        pull_cache_(dependencies_.executor, dependencies_.router),
        timer_(dependencies_.executor.make_timer([this] { expire_first(); })) {}

  void handle(base::ByteView encoded, OnReply on_reply) {
    const std::uint64_t number = ++last_number_;
    base::Result<std::unique_ptr<SourceJob>> job = start(encoded, number);
    if (!job.has_value()) {
      dependencies_.executor.post([alive = std::weak_ptr(alive_), error = job.error(),
                                   then = std::move(on_reply)]() mutable {
        if (!alive.expired()) {
          then(std::unexpected(error));
        }
      });
      return;
    }
    status_.last_request_at = dependencies_.executor.now();
    running_.emplace(number, Running{.job = *std::move(job),
                                     .on_reply = std::move(on_reply),
                                     .deadline = *status_.last_request_at + kSourceJobTime});
    timer_->arm(running_.begin()->second.deadline);
  }

  [[nodiscard]] const SourceStatus& status() const { return status_; }

 private:
  struct Running {
    std::unique_ptr<SourceJob> job;
    OnReply on_reply;
    base::Instant deadline;
  };

  base::Result<std::unique_ptr<SourceJob>> start(base::ByteView encoded, std::uint64_t number) {
    OSTRAKA_ASSIGN(DataRequest request, decode_data_request(encoded));
    const router::ShardMap& map = dependencies_.router.map();
    OSTRAKA_TRY(pairing_for_standby(map.directory(), request.pair));
    if (running_.size() >= kSourceJobsMax) {
      return base::fail(base::ErrorCode::busy, "too many requests of the standby");
    }
    auto done = [this, number](base::Result<std::string> reply) {
      finish(number, std::move(reply));
    };
    if (auto* const pull = std::get_if<PullRequest>(&request.body)) {
      return start_pull(dependencies_, pull_cache_, request.pair, std::move(*pull), done);
    }
    if (const auto* const begin = std::get_if<BeginCopyRequest>(&request.body)) {
      OSTRAKA_TRY(check_part_exists(map, begin->part));
      return start_copy(dependencies_, *begin, done);
    }
    if (auto* const copy = std::get_if<CopyRequest>(&request.body)) {
      OSTRAKA_TRY(check_part_exists(map, copy->part));
      return continue_copy(dependencies_, std::move(*copy), done);
    }
    return store_confirmation(dependencies_, request.pair, std::get<ConfirmRequest>(request.body),
                              done);
  }

  void expire_first() {
    const auto& [number, first] = *running_.begin();
    finish(number, base::fail(base::ErrorCode::deadline_exceeded, first.job->holdup()));
  }

  void finish(std::uint64_t number, base::Result<std::string> reply) {
    OnReply on_reply = std::move(running_.at(number).on_reply);
    running_.erase(number);
    timer_->arm(running_.empty() ? base::Instant::never() : running_.begin()->second.deadline);
    status_.sent_bytes += reply.has_value() ? reply->size() : 0;
    on_reply(std::move(reply));
  }

  const Dependencies dependencies_;
  PullCache pull_cache_;
  std::map<std::uint64_t, Running> running_;  // in the order of their deadlines
  std::uint64_t last_number_ = 0;
  SourceStatus status_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

Source::Source(Dependencies dependencies)
    : impl_(std::make_unique<Impl>(std::move(dependencies))) {}

Source::~Source() = default;

void Source::handle(base::ByteView request, OnReply on_reply) {
  impl_->handle(request, std::move(on_reply));
}

SourceStatus Source::status() const { return impl_->status(); }

}  // namespace ostraka::standby
