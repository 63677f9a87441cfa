#include "txn/commit/commit_batcher.h"

#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "txn/commit/committed_results.h"
#include "txn/commit/parallel_commit.h"
#include "txn/commit/round.h"

#include <algorithm>
#include <utility>

namespace ostraka::txn {
namespace {

// The more keys a bundle has, the likelier one of them is claimed, and all begin again.
constexpr std::size_t kBundledMax = 32;
constexpr std::size_t kBundleBytesMax = std::size_t{64} << 10;
// Each is looked at for each command of the turn.
constexpr std::size_t kOpenBundlesMax = 64;

// A guard would speak for the others, and what has no key is about its command as a whole.
bool concerns_only_its_keys(const codec::Operation& operation) {
  return !codec::is_guard(operation.code) && !codec::has_no_key(operation.code) &&
         !codec::is_about_many(operation.code);
}

}  // namespace

void Bundles::commit(std::shared_ptr<Attempt> attempt, base::ByteView command,
                     const std::vector<codec::Operation>& operations, OnCommitted done) {
  Member member{.attempt = std::move(attempt), .operations = &operations, .done = std::move(done)};
  std::vector<model::ShardId> shards;
  if (command.size() < kBundleBytesMax && std::ranges::all_of(operations, concerns_only_its_keys)) {
    shards = shards_of(coordinator_.context, operations).value_or(std::vector<model::ShardId>());
  }
  std::ranges::sort(shards);
  shards.erase(std::ranges::unique(shards).begin(), shards.end());
  const bool only_removes = codec::only_removes(command);
  auto bundle = std::ranges::find_if(open_, [&](const Bundle& each) {
    return each.shards == shards && each.only_removes == only_removes &&
           each.members.size() < kBundledMax && each.bytes + command.size() <= kBundleBytesMax;
  });
  if (shards.empty() || (bundle == open_.end() && open_.size() == kOpenBundlesMax)) {
    commit_alone(std::move(member));
    return;
  }
  if (open_.empty()) {
    coordinator_.errands.soon([this] {
      for (Bundle& each : std::exchange(open_, {})) {
        commit_together(std::move(each.members));
      }
    });
  }
  if (bundle == open_.end()) {
    bundle = open_.insert(bundle, {.shards = std::move(shards), .only_removes = only_removes});
  }
  bundle->bytes += command.size();
  bundle->members.push_back(std::move(member));
}

void Bundles::commit_alone(Member member) {
  commit_in_fewest_rounds(coordinator_, std::move(member.attempt), *member.operations,
                          std::move(member.done));
}

void Bundles::commit_together(std::vector<Member> members) {
  if (members.size() == 1) {
    commit_alone(std::move(members.front()));
    return;
  }
  std::vector<codec::Operation> operations;
  base::Instant deadline = base::Instant::never();
  for (const Member& member : members) {
    operations.insert(operations.end(), member.operations->begin(), member.operations->end());
    deadline = std::min(deadline, member.attempt->deadline);
  }
  commit_in_fewest_rounds(
      coordinator_, coordinator_.begin_attempt(deadline), std::move(operations),
      [this, all = std::move(members)](const base::Result<Committed>& outcome) mutable {
        share_out(all, outcome);
      });
}

void Bundles::share_out(std::vector<Member>& members, const base::Result<Committed>& outcome) {
  if (!outcome.has_value()) {
    const base::ErrorCode code = outcome.error().code;
    // What has kept all from being done may be the fault of one.
    const bool may_be_of_one =
        base::certainty_of(code) == base::Certainty::definite && !base::is_retryable(code);
    for (Member& member : members) {
      may_be_of_one ? commit_alone(std::move(member)) : member.done(outcome);
    }
    return;
  }
  coordinator_.context.counters.transactions += members.size() - 1;
  base::ByteView results = outcome->results;
  for (Member& member : members) {
    Committed own;
    for (std::size_t i = 0; i < member.operations->size(); ++i) {
      own.results += take_committed_result(results);
    }
    member.done(std::move(own));
  }
}

}  // namespace ostraka::txn
