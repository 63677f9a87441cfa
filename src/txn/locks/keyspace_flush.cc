#include "txn/locks/keyspace_flush.h"

#include "codec/command/result_value.h"
#include "codec/txn/steps.h"
#include "txn/commit/committed_results.h"
#include "txn/locks/shard_lock.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

class Emptying : public std::enable_shared_from_this<Emptying> {
 public:
  Emptying(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
           std::vector<codec::Operation> flushes, router::OnAnswer done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        flushes_(std::move(flushes)),
        done_(std::move(done)),
        name_(sealing_name(coordinator, *attempt_)) {}

  void start() {
    SealRequest request{.name = name_, .keyspaces = {}, .deadline = attempt_->deadline};
    for (const codec::Operation& flush : flushes_) {
      if (flush.code == codec::OpCode::flush_keyspace && model::is_partitioned(flush.keyspace)) {
        request.keyspaces.insert(flush.keyspace);
      }
    }
    request.emptied = request.keyspaces;
    seal_keyspaces(coordinator_, attempt_, std::move(request),
                   [self = shared_from_this()](base::Result<Sealed> sealed) {
                     if (sealed.has_value()) {
                       self->sealed_ = *std::move(sealed);
                       self->commit();
                     } else {
                       self->done_(std::unexpected(sealed.error()));
                     }
                   });
  }

 private:
  // Keyspaces of the home shard are emptied by the same entry.
  void commit() {
    std::string shards;
    for (const codec::KeyName& shard : sealed_.shards) {
      codec::append_key_name(shards, shard.keyspace, shard.key);
    }
    const std::string name = codec::encode_name(name_);
    codec::CommitStep step{
        .keyspace = name_.anchor.keyspace, .name = name, .prepared_keys = shards};
    sealed_.moments.put_into(step);
    codec::CommandBuilder command;
    command.add(step.encode());
    for (const codec::Operation& flush : flushes_) {
      if (!model::is_partitioned(flush.keyspace)) {
        command.add(flush);
      }
    }
    coordinator_.errands.ask(
        {.shard = model::kHomeShard,
         .command = base::Buffer::take(command.take()),
         .deadline = attempt_->deadline},
        [self = shared_from_this()](const router::Answer& answer) { self->on_decided(answer); });
  }

  void on_decided(const router::Answer& answer) {
    if (!answer.has_value()) {
      base::certainty_of(answer.error().code) == base::Certainty::definite
          ? abort(answer.error())
          : done_(base::fail(base::ErrorCode::unknown_outcome, answer.error().context));
      return;
    }
    base::ByteView results = *answer;
    if (!is_accepted(results)) {
      abort(codec::error_of_past(*answer).value_or(base::Error{base::ErrorCode::conflict, {}}));
      return;
    }
    ++coordinator_.context.counters.transactions;
    // Answered before, the client's next commands would only be turned away.
    coordinator_.finish(
        name_, sealed_.shards, take_commit_moment(results), [self = shared_from_this()] {
          self->done_(std::string(self->flushes_.size(), static_cast<char>(codec::ValueKind::ok)));
        });
  }

  void abort(const base::Error& error) {
    coordinator_.release(name_, sealed_.shards, {});
    done_(std::unexpected(error));
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  const std::vector<codec::Operation> flushes_;
  router::OnAnswer done_;
  const codec::TransactionName name_;
  Sealed sealed_;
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
                     std::vector<codec::Operation> flushes, router::OnAnswer done) {
  std::make_shared<Emptying>(coordinator, std::move(attempt), std::move(flushes), std::move(done))
      ->start();
}

}  // namespace ostraka::txn
