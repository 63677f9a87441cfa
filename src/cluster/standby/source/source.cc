#include "cluster/standby/source/source.h"

#include "cluster/migration/migration_records.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/source/handlers.h"
#include "cluster/standby/source/messages.h"
#include "port/task/combine.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <utility>

namespace ostraka::standby {
namespace {

// A standby has three requests in flight, and abandons few. Each may hold a reader and a reply.
constexpr std::size_t kSourceRequestsMax = 8;
constexpr base::Duration kSourceRequestTime = base::Duration::seconds(4);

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
    if (is_migrating(keyspace) && !is_hidden(keyspace) && !cluster::is_converting(keyspace)) {
      return base::fail(base::ErrorCode::database_moves, "the primary is resharding a database");
    }
  }
  return pairing;
}

bool is_part_gone(const model::Directory& directory, model::KeyspaceId part) {
  return part < directory.next_keyspace && part_with_lineage(directory, part).is_none();
}

base::Status check_part_exists(const router::ShardMap& map, model::KeyspaceId part) {
  const model::KeyspaceRecord* const record =
      map.keyspace(part_with_lineage(map.directory(), part));
  if (part == kMetaPart || (record != nullptr && can_be_followed(*record))) {
    return {};
  }
  if (record != nullptr) {
    return base::fail(base::ErrorCode::invalid_argument, "the keyspace has no change stream");
  }
  return is_part_gone(map.directory(), part)
             ? base::fail(base::ErrorCode::not_found, "the primary has dropped the keyspace")
             : base::fail(base::ErrorCode::stale_epoch, "a node of the primary lacks a keyspace");
}

class Source::Impl {
 public:
  explicit Impl(Dependencies dependencies)
      : dependencies_(std::move(dependencies)),
        pull_cache_(dependencies_.executor, dependencies_.router) {}

  void handle(base::ByteView encoded, OnReply on_reply) {
    base::Result<DataRequest> request = admit(encoded);
    if (request.has_value()) {
      requests_.spawn(answer(*std::move(request)), std::move(on_reply));
    } else {
      requests_.post([error = request.error(), then = std::move(on_reply)]() mutable {
        then(std::unexpected(error));
      });
    }
  }

  [[nodiscard]] const SourceStatus& status() const { return status_; }

 private:
  [[nodiscard]] base::Result<DataRequest> admit(base::ByteView encoded) const {
    OSTRAKA_ASSIGN(DataRequest request, decode_data_request(encoded));
    const router::ShardMap& map = dependencies_.router.map();
    OSTRAKA_TRY(pairing_for_standby(map.directory(), request.pair));
    if (requests_.size() >= kSourceRequestsMax) {
      return base::fail(base::ErrorCode::busy, "too many requests of the standby");
    }
    if (const auto* const begin = std::get_if<BeginCopyRequest>(&request.body)) {
      OSTRAKA_TRY(check_part_exists(map, begin->part));
    } else if (const auto* const copy = std::get_if<CopyRequest>(&request.body)) {
      OSTRAKA_TRY(check_part_exists(map, copy->part));
    }
    return request;
  }

  port::Task<base::Result<std::string>> answer(DataRequest request) {
    const base::Instant now = dependencies_.executor.now();
    status_.last_request_at = now;
    std::string blocker;
    std::optional<base::Result<std::string>> reply =
        co_await port::until(now + kSourceRequestTime, dispatch(std::move(request), &blocker));
    co_await port::yield();  // a handler may end without waiting, but handle() must return first
    if (!reply.has_value()) {
      co_return base::fail(base::ErrorCode::deadline_exceeded, blocker);
    }
    status_.sent_bytes += reply->has_value() ? (*reply)->size() : 0;
    co_return *std::move(reply);
  }

  port::Task<base::Result<std::string>> dispatch(DataRequest request, std::string* blocker) {
    if (auto* const pull = std::get_if<PullRequest>(&request.body)) {
      return answer_pull(&dependencies_, &pull_cache_, request.pair, std::move(*pull), blocker);
    }
    if (const auto* const begin = std::get_if<BeginCopyRequest>(&request.body)) {
      return begin_copy(&dependencies_, *begin, blocker);
    }
    if (auto* const copy = std::get_if<CopyRequest>(&request.body)) {
      return continue_copy(&dependencies_, std::move(*copy));
    }
    return store_confirmation(&dependencies_, request.pair, std::get<ConfirmRequest>(request.body));
  }

  const Dependencies dependencies_;
  PullCache pull_cache_;
  SourceStatus status_;
  port::TaskGroup requests_{dependencies_.executor};
};

Source::Source(Dependencies dependencies)
    : impl_(std::make_unique<Impl>(std::move(dependencies))) {}

Source::~Source() = default;

void Source::handle(base::ByteView request, OnReply on_reply) {
  impl_->handle(request, std::move(on_reply));
}

SourceStatus Source::status() const { return impl_->status(); }

}  // namespace ostraka::standby
