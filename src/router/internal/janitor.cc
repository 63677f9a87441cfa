#include "router/internal/janitor.h"

#include "codec/result_value.h"
#include "router/internal/round.h"

#include <memory>
#include <utility>

namespace ostraka::router {
namespace {

// A new leader finds all claims overdue: their nodes have so long to reach it first.
constexpr base::Duration kLookEvery = base::Duration::milliseconds(200);
// Of one shard at one look.
constexpr std::size_t kClearedMax = 4096;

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
    Shard& shard = coordinator_.shards.at(id);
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

// A record that was dropped with its keyspace has no answer, and counts as an abort.
void Janitor::settle(const std::string& encoded_name, std::vector<codec::KeyName> keys) {
  struct Kept {
    std::string encoded;
    codec::TransactionName name;
    std::vector<codec::KeyName> keys;
  };
  auto name = codec::decode_name(encoded_name);
  if (!name.has_value() || !under_way_.insert(encoded_name).second) {
    return;
  }
  const auto kept = std::make_shared<Kept>(encoded_name, *std::move(name), std::move(keys));
  RoundRequest request{.operations = {{.code = codec::OpCode::settle,
                                       .keyspace = kept->name.anchor.keyspace,
                                       .key = kept->name.anchor.key,
                                       .key2 = kept->encoded}},
                       .deadline = coordinator_.background_deadline(),
                       .is_clearing_up = true};
  run_round(coordinator_, std::move(request), [this, kept](const RoundOutcome& outcome) {
    codec::ResultValue decision{.kind = codec::ValueKind::integer};
    const base::ByteView answer = outcome.answers.front();
    if (!outcome.is_complete() ||
        (!answer.empty() && !codec::ResultReader(answer).take(decision)) ||
        decision.kind != codec::ValueKind::integer) {
      under_way_.erase(kept->encoded);
      return;
    }
    ++coordinator_.context.counters.settled;
    coordinator_.release(
        kept->name, std::move(kept->keys),
        {.flags = decision.integer > 0 ? codec::kReleaseCommitted : 0, .moment = decision.integer},
        [this, kept](bool /*heard*/) { under_way_.erase(kept->encoded); });
  });
}

}  // namespace ostraka::router
