#include "router/internal/claiming.h"

#include "codec/result_value.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace ostraka::router {
namespace {

constexpr std::size_t kClaimedAtOnce = 1000;
// A claim that waits is made again so often, well within its lease.
constexpr base::Duration kRenewal = base::Duration::milliseconds(codec::kClaimLeaseMs * 2 / 5);

class Claiming : public std::enable_shared_from_this<Claiming> {
 public:
  Claiming(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
           std::vector<codec::KeyName> keys, std::uint32_t flags,
           std::move_only_function<void(base::Status)> done)
      : coordinator_(coordinator),
        attempt_(std::move(attempt)),
        keys_(std::move(keys)),
        flags_(flags),
        done_(std::move(done)) {}

  void go_on() {
    if (attempt_->is_abandoned) {
      done_(base::fail(base::ErrorCode::cancelled));
    } else if (next_ == keys_.size()) {
      done_({});
    } else if (const auto reason = coordinator_.errands.reason_to_end(attempt_->deadline)) {
      done_(std::unexpected(*reason));
    } else {
      ask();
    }
  }

 private:
  // For as many of the next keys as one shard has.
  void ask() {
    ShardedContext& context = coordinator_.context;
    codec::CommandBuilder command;
    model::ShardId shard;
    for (std::size_t i = next_; i < keys_.size() && i - next_ < kClaimedAtOnce; ++i) {
      const codec::Operation claim{.code = codec::OpCode::claim,
                                   .keyspace = keys_[i].keyspace,
                                   .flags = flags_,
                                   .key = keys_[i].key,
                                   .value = attempt_->id};
      const base::Result<CommandRoute> route = context.finder.find(context.map(), claim);
      if (!route.has_value() && i == next_) {
        base::is_retryable(route.error().code) ? pause() : done_(std::unexpected(route.error()));
        return;
      }
      if (!route.has_value() || (i > next_ && route->shard != shard)) {
        break;
      }
      shard = route->shard;
      command.add(claim);
      attempt_->claimed.insert(keys_[i]);
    }
    coordinator_.errands.ask(
        {.shard = shard,
         .command = base::Buffer::take(command.take()),
         .deadline = attempt_->deadline},
        [self = shared_from_this()](const Answer& answer) { self->on_answer(answer); });
  }

  void on_answer(const Answer& answer) {
    if (coordinator_.errands.has_moved(answer)) {
      pause();
      return;
    }
    if (!answer.has_value()) {
      done_(std::unexpected(answer.error()));
      return;
    }
    codec::ResultReader results(*answer);
    for (codec::ResultValue value; next_ < keys_.size() && results.take(value); ++next_) {
      if (value.kind != codec::ValueKind::integer) {
        done_(base::fail(base::ErrorCode::busy, "too many wait for the keys of a shard"));
        return;
      }
      if (value.integer == 0) {
        wait();
        return;
      }
    }
    go_on();
  }

  void wait() {
    const base::Duration left = attempt_->deadline - coordinator_.context.executor.now();
    coordinator_.errands.wait_for_turn(keys_[next_], attempt_->id, std::min(kRenewal, left),
                                       [self = shared_from_this()](bool has_turn) {
                                         self->next_ += has_turn ? 1 : 0;
                                         self->go_on();
                                       });
  }

  void pause() {
    coordinator_.errands.after(Errands::pause_after_moves(moves_++),
                               [self = shared_from_this()] { self->go_on(); });
  }

  Coordinator& coordinator_;
  const std::shared_ptr<Attempt> attempt_;
  const std::vector<codec::KeyName> keys_;
  const std::uint32_t flags_;
  std::move_only_function<void(base::Status)> done_;
  std::size_t next_ = 0;  // those before it have had their turn
  unsigned moves_ = 0;
};

}  // namespace

void claim_in_order(Coordinator& coordinator, std::shared_ptr<Attempt> attempt,
                    const std::set<codec::KeyName>& keys, std::uint32_t flags,
                    std::move_only_function<void(base::Status)> done) {
  std::vector<codec::KeyName> of_pieces;
  std::ranges::copy_if(keys, std::back_inserter(of_pieces), [](const codec::KeyName& key) {
    return model::is_partitioned(key.keyspace);
  });
  std::make_shared<Claiming>(coordinator, std::move(attempt), std::move(of_pieces), flags,
                             std::move(done))
      ->go_on();
}

}  // namespace ostraka::router
