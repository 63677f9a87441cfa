#include "routing/txn/snapshot/shard_broadcast.h"

#include "routing/router/sharded/shard_scan.h"
#include "routing/txn/commit/round.h"
#include "routing/txn/commit/two_phase_commit.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::txn {
namespace {

class ShardBroadcast : public std::enable_shared_from_this<ShardBroadcast> {
 public:
  ShardBroadcast(Coordinator& coordinator, std::vector<codec::Operation> requests,
                 base::Instant deadline,
                 std::move_only_function<void(base::Result<MvccStatuses>)> done)
      : coordinator_(coordinator),
        requests_(std::move(requests)),
        deadline_(deadline),
        done_(std::move(done)),
        statuses_(requests_.size()) {
    for (const codec::Operation& question : requests_) {
      scans_.emplace_back(coordinator_.context.map(), question.keyspace);
    }
  }

  void send() {
    RoundRequest request{.read_only = requests_.empty() || codec::is_read(requests_.front().code),
                         .deadline = deadline_};
    std::vector<std::size_t> asked;
    for (std::size_t i = 0; i < requests_.size(); ++i) {
      while (scans_[i].has_next()) {
        request.operations.emplace_back(requests_[i]).key =
            positions_.emplace_back(scans_[i].take());
        asked.push_back(i);
      }
    }
    run_round(coordinator_, std::move(request),
              [self = shared_from_this(), of = std::move(asked)](const RoundOutcome& outcome) {
                self->take(of, outcome);
              });
  }

 private:
  void take(const std::vector<std::size_t>& requests, const RoundOutcome& outcome) {
    if (!outcome.is_complete()) {
      done_(std::unexpected(
          not_committed(outcome.error.value_or(base::Error{base::ErrorCode::conflict, {}}))));
      return;
    }
    for (std::size_t i = 0; i < requests.size(); ++i) {
      std::optional<codec::MvccStatus> status = codec::read_mvcc_status(outcome.answers[i]);
      if (!status.has_value()) {
        done_(base::fail(base::ErrorCode::malformed, "what a shard says of its past"));
        return;
      }
      scans_[requests[i]].note_end(status->upper);
      statuses_[requests[i]].push_back(*std::move(status));
    }
    std::ranges::any_of(scans_, &router::ShardScan::has_next) ? send()
                                                              : done_(std::move(statuses_));
  }

  Coordinator& coordinator_;
  const std::vector<codec::Operation> requests_;
  const base::Instant deadline_;
  std::move_only_function<void(base::Result<MvccStatuses>)> done_;
  MvccStatuses statuses_;
  std::vector<router::ShardScan> scans_;  // one per request
  std::deque<std::string> positions_;     // the operations point into these strings
};

}  // namespace

void broadcast_to_shards(Coordinator& coordinator, std::vector<codec::Operation> requests,
                         base::Instant deadline,
                         std::move_only_function<void(base::Result<MvccStatuses>)> done) {
  std::make_shared<ShardBroadcast>(coordinator, std::move(requests), deadline, std::move(done))
      ->send();
}

}  // namespace ostraka::txn
