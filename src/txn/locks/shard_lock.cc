#include "txn/locks/shard_lock.h"

#include "codec/txn/steps.h"
#include "router/sharded/shard_scan.h"
#include "txn/commit/round.h"
#include "txn/commit/two_phase_commit.h"

#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

class Sealing : public std::enable_shared_from_this<Sealing> {
 public:
  Sealing(Coordinator& coordinator, std::shared_ptr<Attempt> attempt, SealRequest request,
          std::move_only_function<void(base::Result<Sealed>)> done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        request_(std::move(request)),
        done_(std::move(done)),
        encoded_name_(codec::encode_name(request_.name)) {}

  void go_on() {
    if (const auto reason = coordinator_.errands.reason_to_end(request_.deadline)) {
      abort(*reason);
      return;
    }
    if (attempt_->is_abandoned) {
      abort({base::ErrorCode::cancelled, {}});
      return;
    }
    std::set<codec::KeyName> open = open_positions();
    if (open.empty()) {
      succeed();
      return;
    }
    // The first shard alone: of two that come together one gets all, and not each a half.
    if (sealed_.empty()) {
      open.erase(std::next(open.begin()), open.end());
    }
    RoundRequest request{.deadline = request_.deadline};
    std::vector<model::KeyspaceId> keyspaces;
    for (const codec::KeyName& position : open) {
      const codec::KeyName& kept = *asked_.insert(position).first;
      keyspaces.push_back(kept.keyspace);
      const codec::LockShardStep step{.keyspace = kept.keyspace,
                                      .position = kept.key,
                                      .name = encoded_name_,
                                      .flushes = request_.emptied.contains(kept.keyspace)};
      request.operations.push_back(step.encode());
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this(), of = std::move(keyspaces)](const RoundOutcome& outcome) {
                self->on_sealed(of, outcome);
              });
  }

 private:
  struct Shard {
    std::string upper;
    bool is_drained = false;
    codec::PrepareTimestamp locked_at = {};
  };

  [[nodiscard]] bool is_sealed(const codec::KeyName& position) const {
    const auto behind = sealed_.upper_bound(position);
    if (behind == sealed_.begin()) {
      return false;
    }
    const auto& [lower, shard] = *std::prev(behind);
    return lower.keyspace == position.keyspace &&
           (shard.upper.empty() || position.key < shard.upper);
  }

  [[nodiscard]] std::set<codec::KeyName> open_positions() const {
    std::set<codec::KeyName> open;
    for (const model::KeyspaceId keyspace : request_.keyspaces) {
      router::ShardWalk walk(coordinator_.context.map(), keyspace);
      for (auto each = sealed_.lower_bound({.keyspace = keyspace, .key = {}});
           each != sealed_.end() && each->first.keyspace == keyspace; ++each) {
        walk.note_end(each->second.upper);
      }
      while (walk.has_next()) {
        open.insert({.keyspace = keyspace, .key = walk.take()});
      }
    }
    std::erase_if(open, [this](const codec::KeyName& position) { return is_sealed(position); });
    for (const auto& [lower, shard] : sealed_) {
      if (!shard.is_drained) {
        open.insert(lower);
      }
    }
    return open;
  }

  void on_sealed(const std::vector<model::KeyspaceId>& keyspaces, const RoundOutcome& outcome) {
    if (!outcome.is_complete()) {
      abort(not_committed(outcome.error.value_or(base::Error{base::ErrorCode::conflict, {}})));
      return;
    }
    const std::size_t before = sealed_.size();
    for (std::size_t i = 0; i < keyspaces.size(); ++i) {
      const auto reply = codec::read_shard_lock_reply(outcome.answers[i]);
      if (!reply.has_value()) {
        abort({base::ErrorCode::malformed, "the answer to a seal"});
        return;
      }
      sealed_[{.keyspace = keyspaces[i], .key = std::string(reply->lower)}] = {
          .upper = std::string(reply->upper),
          .is_drained = reply->is_drained,
          .locked_at = reply->locked_at};
    }
    const bool is_all = open_positions().empty();
    sealed_.size() > before || is_all ? go_on() : pause();
  }

  void succeed() {
    Sealed sealed;
    sealed.shards.reserve(sealed_.size());
    for (const auto& [lower, shard] : sealed_) {
      sealed.shards.push_back(lower);
      sealed.moments.note(shard.locked_at);
    }
    done_(std::move(sealed));
  }

  void abort(const base::Error& error) {
    coordinator_.release(request_.name, {asked_.begin(), asked_.end()}, {});
    done_(std::unexpected(error));
  }

  void pause() {
    coordinator_.errands.after(router::Errands::pause_after_moves(pauses_++),
                               [self = shared_from_this()] { self->go_on(); });
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  const SealRequest request_;
  std::move_only_function<void(base::Result<Sealed>)> done_;
  const std::string encoded_name_;
  std::set<codec::KeyName> asked_;          // positions
  std::map<codec::KeyName, Shard> sealed_;  // by where they begin
  unsigned pauses_ = 0;
};

}  // namespace

codec::TransactionName sealing_name(Coordinator& coordinator, const Attempt& attempt) {
  return {.id = attempt.id,
          .anchor = {.keyspace = model::KeyspaceId(1), .key = {}},
          .deadline_ms = coordinator.commit_deadline_ms(),
          .seals = true};
}

void seal_keyspaces(Coordinator& coordinator, std::shared_ptr<Attempt> attempt, SealRequest request,
                    std::move_only_function<void(base::Result<Sealed>)> done) {
  std::make_shared<Sealing>(coordinator, std::move(attempt), std::move(request), std::move(done))
      ->go_on();
}

}  // namespace ostraka::txn
