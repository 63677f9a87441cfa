#include "router/internal/emptying.h"

#include "codec/result_value.h"
#include "router/internal/round.h"
#include "router/internal/two_phases.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

namespace ostraka::router {
namespace {

class Emptying : public std::enable_shared_from_this<Emptying> {
 public:
  Emptying(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
           std::vector<codec::Operation> flushes, OnAnswer done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        flushes_(std::move(flushes)),
        done_(std::move(done)),
        name_{.id = attempt_->id,
              .anchor = {.keyspace = model::KeyspaceId(1), .key = {}},
              .deadline_ms = coordinator.commit_deadline_ms(),
              .seals = true},
        encoded_name_(codec::encode_name(name_)) {}

  void go_on() {
    if (const auto reason = coordinator_.errands.reason_to_end(attempt_->deadline)) {
      abort(*reason);
      return;
    }
    if (attempt_->is_abandoned) {
      abort({base::ErrorCode::cancelled, {}});
      return;
    }
    std::set<codec::KeyName> open = open_positions();
    if (open.empty()) {
      commit();
      return;
    }
    // The first shard alone: of two that come together one gets all, and not each a half.
    if (sealed_.empty()) {
      open.erase(std::next(open.begin()), open.end());
    }
    RoundRequest request{.deadline = attempt_->deadline};
    std::vector<model::KeyspaceId> keyspaces;
    for (const codec::KeyName& position : open) {
      const codec::KeyName& kept = *asked_.insert(position).first;
      keyspaces.push_back(kept.keyspace);
      request.operations.push_back({.code = codec::OpCode::seal,
                                    .keyspace = kept.keyspace,
                                    .key = kept.key,
                                    .key2 = encoded_name_});
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this(), of = std::move(keyspaces)](const RoundOutcome& outcome) {
                self->on_sealed(of, outcome);
              });
  }

 private:
  struct Sealed {
    std::string upper;
    bool is_drained = false;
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

  // The map may be old: where a shard has said that it ends, another one begins.
  [[nodiscard]] std::set<codec::KeyName> open_positions() const {
    std::set<codec::KeyName> open;
    for (const codec::Operation& flush : flushes_) {
      if (flush.code != codec::OpCode::flush_keyspace) {
        continue;
      }
      if (model::is_partitioned(flush.keyspace)) {
        open.insert({.keyspace = flush.keyspace, .key = {}});
      }
      for (const model::ShardRecord& shard : coordinator_.context.map().shards(flush.keyspace)) {
        open.insert({.keyspace = flush.keyspace, .key = shard.bounds.lower});
      }
    }
    for (const auto& [lower, shard] : sealed_) {
      open.insert({.keyspace = lower.keyspace, .key = shard.upper});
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
      codec::ResultReader reader(outcome.answers[i]);
      codec::ResultValue lower;
      codec::ResultValue upper;
      codec::ResultValue drained;
      if (!reader.take(lower) || !reader.take(lower) || !reader.take(upper) ||
          !reader.take(drained)) {
        abort({base::ErrorCode::malformed, "the answer to a seal"});
        return;
      }
      sealed_[{.keyspace = keyspaces[i], .key = std::string(lower.bytes)}] = {
          .upper = std::string(upper.bytes), .is_drained = drained.integer == 1};
    }
    sealed_.size() > before ? go_on() : pause();
  }

  [[nodiscard]] std::vector<codec::KeyName> sealed_shards() const {
    std::vector<codec::KeyName> shards;
    shards.reserve(sealed_.size());
    for (const auto& [lower, shard] : sealed_) {
      shards.push_back(lower);
    }
    return shards;
  }

  // Keyspaces of the home shard are emptied by the same entry.
  void commit() {
    std::string shards;
    for (const codec::KeyName& shard : sealed_shards()) {
      codec::append_key_name(shards, shard.keyspace, shard.key);
    }
    codec::CommandBuilder command;
    command.add({.code = codec::OpCode::commit,
                 .keyspace = name_.anchor.keyspace,
                 .key2 = encoded_name_,
                 .value = shards});
    for (const codec::Operation& flush : flushes_) {
      if (!model::is_partitioned(flush.keyspace)) {
        command.add(flush);
      }
    }
    coordinator_.errands.ask(
        {.shard = model::kHomeShard,
         .command = base::Buffer::take(command.take()),
         .deadline = attempt_->deadline},
        [self = shared_from_this()](const Answer& answer) { self->on_decided(answer); });
  }

  void on_decided(const Answer& answer) {
    if (!answer.has_value() &&
        base::certainty_of(answer.error().code) != base::Certainty::definite) {
      done_(base::fail(base::ErrorCode::unknown_outcome, answer.error().context));
    } else if (!answer.has_value()) {
      abort(answer.error());
    } else if (!answer->starts_with(static_cast<char>(codec::ValueKind::ok))) {
      abort({base::ErrorCode::conflict, {}});
    } else {
      ++coordinator_.context.counters.transactions;
      // Answered before, the client's next commands would only be turned away.
      coordinator_.finish(name_, sealed_shards(), [self = shared_from_this()] {
        self->done_(std::string(self->flushes_.size(), static_cast<char>(codec::ValueKind::ok)));
      });
    }
  }

  void abort(const base::Error& error) {
    coordinator_.release(name_, {asked_.begin(), asked_.end()}, 0);
    done_(std::unexpected(error));
  }

  void pause() {
    coordinator_.errands.after(Errands::pause_after_moves(pauses_++),
                               [self = shared_from_this()] { self->go_on(); });
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  const std::vector<codec::Operation> flushes_;
  OnAnswer done_;
  const codec::TransactionName name_;
  const std::string encoded_name_;
  std::set<codec::KeyName> asked_;           // positions
  std::map<codec::KeyName, Sealed> sealed_;  // by where they begin
  unsigned pauses_ = 0;
};

}  // namespace

bool only_empties(const std::vector<codec::Operation>& operations) {
  const bool is_signed = operations.size() > 1 && operations.back().code == codec::OpCode::touch;
  return std::all_of(operations.begin(), operations.end() - (is_signed ? 1 : 0),
                     [](const codec::Operation& operation) {
                       return operation.code == codec::OpCode::flush_keyspace;
                     });
}

void empty_keyspaces(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                     std::vector<codec::Operation> flushes, OnAnswer done) {
  std::make_shared<Emptying>(coordinator, std::move(attempt), std::move(flushes), std::move(done))
      ->go_on();
}

}  // namespace ostraka::router
