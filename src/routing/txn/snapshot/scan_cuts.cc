#include "routing/txn/snapshot/scan_cuts.h"

#include "base/planted_bug.h"
#include "codec/command/snapshot_scan.h"
#include "codec/txn/read_steps.h"
#include "routing/txn/commit/two_phase_commit.h"
#include "routing/txn/locks/shard_lock.h"
#include "routing/txn/waits.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {

class ScanCuts::Call final : public router::CommandTransaction,
                             public std::enable_shared_from_this<Call> {
 public:
  Call(ScanCuts& owner, base::Buffer encoded, base::Instant until, router::OnAnswer on_answer)
      : command(std::move(encoded)), deadline(until), done(std::move(on_answer)), owner_(owner) {
    static_cast<void>(codec::CommandReader(command.view()).next(scan));  // takes() has parsed it
  }

  void start() override {
    const auto [queue, is_new] = owner_.waiting_.try_emplace(scan.keyspace);
    queue->second.push_back(shared_from_this());
    if (is_new) {
      owner_.coordinator_.tasks().spawn(owner_.serve(scan.keyspace));
    }
  }
  void abandon() override { done = nullptr; }
  void end(router::Answer answer) {
    if (router::OnAnswer then = std::exchange(done, nullptr)) {
      then(std::move(answer));
    }
  }

  const base::Buffer command;
  const base::Instant deadline;
  codec::Operation scan;
  router::OnAnswer done;

 private:
  ScanCuts& owner_;
};

namespace {

// Each call takes a step of up to two milliseconds in every shard.
constexpr std::size_t kCutCallsMax = 32;
// The pause after an attempt with locks, as a multiple of its duration.
constexpr std::int64_t kCutPauseFactor = 4;
constexpr base::Duration kCutPauseMax = base::Duration::milliseconds(500);

using CutCalls = std::vector<std::shared_ptr<ScanCuts::Call>>;

// The first steps of some calls in all their shards.
struct Cut {
  Coordinator* coordinator = nullptr;
  const CutCalls* calls = nullptr;
  std::vector<std::string> starts = {};  // the shards' lower bounds
  std::vector<codec::Operation> steps = {};
  std::vector<std::size_t> call_of_step = {};
  std::vector<std::string> pages = {};  // one result per step

  [[nodiscard]] model::KeyspaceId keyspace() const { return calls->front()->scan.keyspace; }
  [[nodiscard]] base::Instant deadline() const { return calls->front()->deadline; }
};

void plan_steps(Cut& cut, std::uint32_t flags) {
  cut.starts = {std::string()};
  for (const model::ShardRecord& shard : cut.coordinator->context.map().shards(cut.keyspace())) {
    if (!shard.bounds.lower.empty()) {
      cut.starts.push_back(shard.bounds.lower);
    }
  }
  for (std::size_t call = 0; call < cut.calls->size(); ++call) {
    codec::Operation step = (*cut.calls)[call]->scan;
    step.flags = codec::kScanOfSnapshot | flags;
    const base::ByteView end = step.key2;
    for (const base::ByteView start : cut.starts) {
      if (start > step.key && (end.empty() || start < end)) {
        step.key2 = start;
        cut.steps.push_back(step);
        cut.call_of_step.push_back(call);
        step.key = start;
      }
    }
    step.key2 = end;
    cut.steps.push_back(step);
    cut.call_of_step.push_back(call);
  }
}

std::optional<codec::SnapshotPage> snapshot_page_in(base::ByteView result) {
  codec::ResultReader reader(result);
  return codec::read_snapshot_page(reader);
}

// Errors: conflict if the attempt must be repeated.
port::Task<base::Status> take_first_steps(Cut* cut, const TxnAttempt* lock_holder) {
  plan_steps(*cut, lock_holder == nullptr ? 0 : codec::kScanAfterWrite);
  RoundRequest request{.operations = cut->steps, .read_only = true, .deadline = cut->deadline()};
  if (lock_holder != nullptr) {
    request.first = codec::ScanHorizonStep{.keyspace = cut->keyspace(),
                                           .version = std::numeric_limits<std::int64_t>::max(),
                                           .id = lock_holder->id}
                        .encode();
  }
  RoundOutcome outcome = co_await run_round(*cut->coordinator, std::move(request));
  cut->pages = std::move(outcome.answers);
  if (outcome.error.has_value()) {
    co_return std::unexpected(not_committed(*outcome.error));
  }
  const bool is_complete = std::ranges::all_of(
      cut->pages, [](const std::string& page) { return snapshot_page_in(page).has_value(); });
  co_return is_complete ? base::Status() : base::fail(base::ErrorCode::conflict);
}

// Sends each step that has a page again, with the page's version and `flag`.
port::Task<RoundOutcome> repeat_with_version(const Cut* cut, std::uint32_t flag) {
  RoundRequest request{.read_only = true, .deadline = cut->deadline()};
  for (std::size_t i = 0; i < cut->pages.size(); ++i) {
    const std::optional<codec::SnapshotPage> page = snapshot_page_in(cut->pages[i]);
    if (page.has_value() && (flag != codec::kScanEnds || !page->next.empty())) {
      codec::Operation& step = request.operations.emplace_back(cut->steps[i]);
      step.flags = codec::kScanOfSnapshot | flag;
      step.number2 = page->version;
    }
  }
  co_return co_await run_round(*cut->coordinator, std::move(request));
}

port::Task<base::Status> cut_without_locks(Cut* cut) {
  OSTRAKA_CO_TRY(co_await take_first_steps(cut, nullptr));
  if (cut->steps.size() == cut->calls->size() || planted(base::PlantedBug::router_scan_uncut)) {
    co_return {};  // each call needs only one shard
  }
  const RoundOutcome checked = co_await repeat_with_version(cut, codec::kScanChecksVersion);
  const bool is_unchanged = std::ranges::all_of(checked.answers, [](const std::string& answer) {
    return answer.starts_with(static_cast<char>(codec::ValueKind::ok));
  });
  co_return is_unchanged ? base::Status() : base::fail(base::ErrorCode::conflict);
}

port::Task<base::Status> cut_with_locks(Cut* cut) {
  Coordinator* const coordinator = cut->coordinator;
  const std::shared_ptr<TxnAttempt> attempt = coordinator->begin_attempt(cut->deadline());
  const ShardLockRequest request{.name = make_shard_lock_meta(*coordinator, *attempt),
                                 .keyspaces = {cut->keyspace()},
                                 .deadline = cut->deadline()};
  OSTRAKA_CO_ASSIGN(const LockedShards locked,
                    co_await lock_keyspaces(coordinator, attempt, request));
  const base::Status taken = co_await take_first_steps(cut, attempt.get());
  // Until the unlock, the shards would refuse the client's next commands.
  co_await port::completion<bool>(
      [&](auto done) { coordinator->resolve(request.name, locked.shards, {}, std::move(done)); });
  co_return taken;
}

// Answers the calls. After an error, those that still wait need another attempt.
port::Task<base::Status> attempt_cut(Coordinator* coordinator, const CutCalls* calls, bool locks) {
  Cut cut{.coordinator = coordinator, .calls = calls};
  const base::Status status = co_await (locks ? cut_with_locks(&cut) : cut_without_locks(&cut));
  if (!status.has_value()) {
    co_await repeat_with_version(&cut, codec::kScanEnds);
    // Only the first call's deadline has applied, so the others may still succeed.
    if (status.error().code != base::ErrorCode::conflict) {
      calls->front()->end(std::unexpected(status.error()));
    }
    co_return status;
  }
  std::vector<std::string> answers(calls->size());
  for (std::size_t i = 0; i < cut.pages.size(); ++i) {
    answers[cut.call_of_step[i]] += cut.pages[i];
  }
  for (std::size_t i = 0; i < answers.size(); ++i) {
    (*calls)[i]->end(std::move(answers[i]));
  }
  co_return {};
}

port::Completion<> pause_between_cuts(Coordinator& coordinator, base::Duration pause) {
  return port::completion(
      [&](auto done) { coordinator.async_calls.after(pause, std::move(done)); });
}

}  // namespace

bool ScanCuts::takes(base::ByteView command) {
  codec::Operation scan;
  return (codec::is_only(command, codec::OpCode::scan) ||
          codec::is_only(command, codec::OpCode::count)) &&
         codec::CommandReader(command).next(scan).value_or(false) &&
         codec::begins_snapshot_scan(scan);
}

std::shared_ptr<router::CommandTransaction> ScanCuts::make_transaction(base::Buffer command,
                                                                       base::Instant deadline,
                                                                       router::OnAnswer done) {
  return std::make_shared<Call>(*this, std::move(command), deadline, std::move(done));
}

port::Task<> ScanCuts::serve(model::KeyspaceId keyspace) {
  port::Executor& executor = coordinator_.context.executor;
  std::deque<std::shared_ptr<Call>>& queue = waiting_[keyspace];
  // start() must return before an answer.
  co_await port::completion([this](auto done) { coordinator_.async_calls.soon(std::move(done)); });
  for (unsigned conflicts = 0; !queue.empty();) {
    if (const auto reason = coordinator_.async_calls.abort_reason(queue.front()->deadline)) {
      queue.front()->end(std::unexpected(*reason));
    }
    if (!queue.front()->done) {
      queue.pop_front();
      continue;
    }
    const CutCalls calls(queue.begin(),
                         queue.begin() + std::min(std::ssize(queue), std::ptrdiff_t{kCutCallsMax}));
    const base::Instant began = executor.now();
    const bool locks = conflicts > 0;
    const base::Status status = co_await attempt_cut(&coordinator_, &calls, locks);
    // Locks help only against writers. If a shard is unavailable, they would stop the others too.
    const bool is_conflict =
        !status.has_value() && status.error().code == base::ErrorCode::conflict;
    conflicts = is_conflict ? conflicts + 1 : 0;
    if (locks) {
      const base::Duration pause =
          is_conflict ? router::AsyncCalls::backoff_after_moves(conflicts - 2)
                      : std::min((executor.now() - began) * kCutPauseFactor, kCutPauseMax);
      co_await pause_between_cuts(coordinator_, pause);
    }
  }
  waiting_.erase(keyspace);
}

}  // namespace ostraka::txn
