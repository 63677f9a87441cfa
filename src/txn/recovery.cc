#include "txn/recovery.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/result_value.h"
#include "txn/commit/round.h"

#include <memory>
#include <optional>
#include <span>
#include <utility>

namespace ostraka::txn {
namespace {

// A new leader finds all claims overdue: their nodes have so long to reach it first.
constexpr base::Duration kLookEvery = base::Duration::milliseconds(200);
// Of one shard at one look.
constexpr std::size_t kClearedMax = 4096;

Ending committed_at(codec::Moment moment) {
  OSTRAKA_ASSERT(moment >= codec::kTimeless, "a committed transaction has a timestamp");
  return {.flags = codec::kReleaseCommitted, .moment = moment};
}

// By the answers to `settle`; none: those that are there do not decide it. One record is enough. A
// record that was dropped with its keyspace has no answer, and counts as an abort.
std::optional<Ending> ending_told(const RoundOutcome& outcome) {
  OSTRAKA_ASSERT(!outcome.answers.empty(), "no outcome is decided without asking a shard");
  StageMoments staged;
  bool is_in_doubt = !outcome.is_complete();
  for (const std::string& answer : outcome.answers) {
    codec::ResultValue told{.kind = codec::ValueKind::integer};
    if ((answer.empty() ? !outcome.is_complete() : !codec::ResultReader(answer).take(told)) ||
        told.kind != codec::ValueKind::integer) {
      is_in_doubt = true;
    } else if (told.integer < 0) {
      staged.note(told.integer);
    } else {
      return told.integer > 0 ? committed_at(told.integer) : Ending();
    }
  }
  if (is_in_doubt) {
    return std::nullopt;
  }
  const std::optional<codec::Moment> moment = staged.of_one_round();
  return moment.has_value() ? committed_at(*moment) : Ending();
}

}  // namespace

void Janitor::watch(model::ShardId shard) {
  watched_.insert(shard);
  if (!std::exchange(is_looking_, true)) {
    coordinator_.errands.after(kLookEvery, [this] { look(); });
  }
}

void Janitor::on_leading(model::ShardId shard) {
  const kv::StateMachine* const state = coordinator_.shards.at(shard).state();
  if (state != nullptr && state->unfinished({}, 0).is_anything_left) {
    watch(shard);
  }
}

void Janitor::look() {
  is_looking_ = false;
  for (const model::ShardId id : std::exchange(watched_, {})) {
    router::Shard& shard = coordinator_.shards.at(id);
    if (coordinator_.context.stopped() || !shard.leads() || shard.state() == nullptr) {
      continue;
    }
    kv::Unfinished unfinished = shard.state()->unfinished(shard.log_time_now(), kClearedMax);
    if (unfinished.is_anything_left) {
      watch(id);
      clear_up(std::move(unfinished));
    }
  }
}

void Janitor::clear_up(kv::Unfinished unfinished) {
  for (auto& [id, keys] : unfinished.lapsed) {
    if (under_way_.insert(id).second) {
      coordinator_.release(id, std::move(keys), {.flags = codec::kReleaseLapsed},
                           [this, who = id](bool /*heard*/) { under_way_.erase(who); });
    }
  }
  for (auto& [name, keys] : unfinished.staged) {
    if (planted(base::PlantedBug::router_cleans_unasked)) {
      coordinator_.release(codec::decode_name(name).value(), keys, {});
    }
    settle(name, std::move(keys));
  }
  for (auto& [encoded, commit] : unfinished.committed) {
    const auto name = codec::decode_name(encoded);
    // Not by the name alone: some of its keys here may be being settled.
    if (std::string mark = encoded + '!'; name.has_value() && under_way_.insert(mark).second) {
      coordinator_.finish(*name, std::move(commit.keys), commit.moment,
                          [this, mark] { under_way_.erase(mark); });
    }
  }
  for (const std::string& encoded : unfinished.aborted) {
    if (const auto name = codec::decode_name(encoded); name.has_value()) {
      coordinator_.forget(*name);
    }
  }
}

void Janitor::settle(const std::string& encoded_name, std::vector<codec::KeyName> keys) {
  struct Kept {
    std::string encoded;
    codec::TransactionName name;
    std::vector<codec::KeyName> keys;
    std::vector<std::string> asked_names = {};
  };
  auto name = codec::decode_name(encoded_name);
  if (!name.has_value() || !under_way_.insert(encoded_name).second) {
    return;
  }
  const auto kept = std::make_shared<Kept>(encoded_name, *name, std::move(keys));
  const std::span<const std::string> anchors = codec::anchors_of(kept->name);
  kept->asked_names.reserve(anchors.size());  // operations point to them
  RoundRequest request{.deadline = coordinator_.background_deadline(), .is_clearing_up = true};
  for (const std::string& anchor : anchors) {
    name->anchor.key = anchor;
    request.operations.push_back(
        {.code = codec::OpCode::settle,
         .keyspace = name->anchor.keyspace,
         .key = anchor,
         .key2 = kept->asked_names.emplace_back(codec::encode_name(*name))});
  }
  run_round(coordinator_, std::move(request), [this, kept](const RoundOutcome& outcome) {
    const std::optional<Ending> ending = ending_told(outcome);
    if (!ending.has_value()) {
      under_way_.erase(kept->encoded);
      return;
    }
    ++coordinator_.context.counters.settled;
    coordinator_.release(kept->name, std::move(kept->keys), *ending,
                         [this, kept](bool /*heard*/) { under_way_.erase(kept->encoded); });
  });
}

}  // namespace ostraka::txn
