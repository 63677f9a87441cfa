#include "router/internal/every_shard.h"

#include "router/internal/round.h"
#include "router/internal/two_phases.h"

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace ostraka::router {
namespace {

class EveryShard : public std::enable_shared_from_this<EveryShard> {
 public:
  EveryShard(Coordinator& coordinator, std::vector<codec::Operation> questions,
             base::Instant deadline, std::move_only_function<void(base::Result<PastStatuses>)> done)
      : coordinator_(coordinator),
        questions_(std::move(questions)),
        deadline_(deadline),
        done_(std::move(done)),
        statuses_(questions_.size()) {}

  void start() {
    for (std::size_t i = 0; i < questions_.size(); ++i) {
      add(i, {});
      for (const model::ShardRecord& shard :
           coordinator_.context.map().shards(questions_[i].keyspace)) {
        add(i, shard.bounds.lower);
      }
    }
    send();
  }

 private:
  void add(std::size_t question, const std::string& position) {
    if (const auto [kept, is_new] = asked_.emplace(question, position); is_new) {
      next_.push_back(questions_[question]);
      next_.back().key = kept->second;
      next_questions_.push_back(question);
    }
  }

  void send() {
    const bool reads = questions_.empty() || codec::is_read(questions_.front().code);
    run_round(coordinator_,
              {.operations = std::exchange(next_, {}), .read_only = reads, .deadline = deadline_},
              [self = shared_from_this(), of = std::exchange(next_questions_, {})](
                  const RoundOutcome& outcome) { self->take(of, outcome); });
  }

  // Where a shard has said that it ends, another one begins.
  void take(const std::vector<std::size_t>& questions, const RoundOutcome& outcome) {
    if (!outcome.is_complete()) {
      done_(std::unexpected(
          not_committed(outcome.error.value_or(base::Error{base::ErrorCode::conflict, {}}))));
      return;
    }
    for (std::size_t i = 0; i < questions.size(); ++i) {
      std::optional<codec::PastStatus> status = codec::read_past_status(outcome.answers[i]);
      if (!status.has_value()) {
        done_(base::fail(base::ErrorCode::malformed, "what a shard says of its past"));
        return;
      }
      add(questions[i], status->upper);
      statuses_[questions[i]].push_back(*std::move(status));
    }
    next_.empty() ? done_(std::move(statuses_)) : send();
  }

  Coordinator& coordinator_;
  const std::vector<codec::Operation> questions_;
  const base::Instant deadline_;
  std::move_only_function<void(base::Result<PastStatuses>)> done_;
  PastStatuses statuses_;
  std::set<std::pair<std::size_t, std::string>> asked_;  // question and position
  std::vector<codec::Operation> next_;
  std::vector<std::size_t> next_questions_;
};

}  // namespace

void ask_every_shard(Coordinator& coordinator, std::vector<codec::Operation> questions,
                     base::Instant deadline,
                     std::move_only_function<void(base::Result<PastStatuses>)> done) {
  std::make_shared<EveryShard>(coordinator, std::move(questions), deadline, std::move(done))
      ->start();
}

}  // namespace ostraka::router
