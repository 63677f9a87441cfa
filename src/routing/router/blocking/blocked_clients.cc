#include "routing/router/blocking/blocked_clients.h"

#include "base/assert.h"
#include "codec/command/fence_error.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "routing/router/blocking/revision_wait.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {
namespace {

// New clients with keys on disk could delay the earlier clients without end. After this many
// fetches, the remaining keys are read with blocking reads.
constexpr int kFetchesPerCheckMax = 8;

}  // namespace

BlockedClients::Queue& BlockedClients::queue_of(const WaitRequest& wait_request, std::size_t key) {
  const auto [place, is_new] = queues_.try_emplace(
      QueueId{.keyspace = wait_request.keyspace,
              .type = wait_request.type,
              .key = wait_request.keys[key],
              .mark = wait_request.marks.empty() ? std::string() : wait_request.marks[key]},
      Queue{});
  if (is_new) {
    place->second.id = &place->first;
    if (open_) {
      await(place->second);
    }
  }
  return place->second;
}

void BlockedClients::await(Queue& queue) {
  if (kv::StateMachine* state = state_()) {
    queue.awaited = state->await(queue.id->keyspace, queue.id->key);
    by_awaited_.emplace(queue.awaited, &queue);
  }
}

void BlockedClients::forget(Queue& queue) {
  const auto [first, last] = by_awaited_.equal_range(queue.awaited);
  const auto found =
      std::find_if(first, last, [&queue](const auto& entry) { return entry.second == &queue; });
  if (found == last) {
    return;
  }
  by_awaited_.erase(found);
  if (kv::StateMachine* state = state_()) {
    state->forget(queue.awaited);
  }
}

void BlockedClients::schedule_check(Queue& queue) {
  if (open_ && !queue.needs_check) {
    queue.needs_check = true;
    queues_to_check_.push_back(&queue);
  }
}

void BlockedClients::drop(Queue& queue) {
  std::erase(queues_to_check_, &queue);
  forget(queue);
  queues_.erase(queues_.find(*queue.id));
}

void BlockedClients::enter(const BlockedClientId& id, const WaitRequest& wait_request) {
  leave(id);
  BlockedClient& blocked_client = blocked_clients_[id];
  blocked_client.id = id;
  blocked_client.since = wait_request.since;
  for (std::size_t key = 0; key < wait_request.keys.size(); ++key) {
    Queue& queue = queue_of(wait_request, key);
    ++queue.named;
    queue.waiting.emplace(Place{.since = blocked_client.since, .blocked_client = id},
                          &blocked_client);
    blocked_client.queues.push_back(&queue);
    schedule_check(queue);
  }
  blocked_client.is_new = wait_request.is_new;
  if (blocked_client.is_new && open_) {
    new_clients_.push_back(id);
  }
}

void BlockedClients::leave(const BlockedClientId& id) {
  const auto found = blocked_clients_.find(id);
  if (found == blocked_clients_.end()) {
    return;
  }
  BlockedClient& blocked_client = found->second;
  if (blocked_client.woken_for != nullptr) {
    --blocked_client.woken_for->called;
    schedule_check(*blocked_client.woken_for);
  }
  for (Queue* queue : blocked_client.queues) {
    queue->waiting.erase(Place{.since = blocked_client.since, .blocked_client = id});
    if (--queue->named == 0) {
      drop(*queue);
    }
  }
  blocked_clients_.erase(found);
}

void BlockedClients::leave_all(model::NodeId node) {
  for (auto next = blocked_clients_.lower_bound({.node = node, .number = 0});
       next != blocked_clients_.end() && next->first.node == node;
       next = blocked_clients_.lower_bound({.node = node, .number = 0})) {
    leave(BlockedClientId(next->first));
  }
}

void BlockedClients::open(base::Instant first_wakeup) {
  open_ = true;
  first_wakeup_ = first_wakeup;
  for (auto& [id, queue] : queues_) {
    await(queue);
    schedule_check(queue);
  }
  for (const auto& [id, blocked_client] : blocked_clients_) {
    if (blocked_client.is_new) {
      new_clients_.push_back(id);
    }
  }
}

void BlockedClients::close() {
  open_ = false;
  cold_.cancel();
  for (auto& [id, queue] : queues_) {
    forget(queue);
    queue.needs_check = false;
    queue.coming = 0;
  }
  queues_to_check_.clear();
  new_clients_.clear();
}

void BlockedClients::on_written(const std::vector<std::uint64_t>& awaited) {
  for (const std::uint64_t key : awaited) {
    const auto [first, last] = by_awaited_.equal_range(key);
    std::for_each(first, last, [this](const auto& entry) { schedule_check(*entry.second); });
  }
}

// Only for a lone push or add: a transaction may remove the element again or overwrite the key.
void BlockedClients::anticipate_write(base::ByteView command) {
  const bool pushes = codec::is_only(command, codec::OpCode::list_push);
  if (!open_ || (!pushes && !codec::is_only(command, codec::OpCode::sorted_put))) {
    return;
  }
  codec::Operation adding;
  if (!codec::CommandReader(command).next(adding).value_or(false) ||
      (adding.flags & (pushes ? codec::kListIfPresent : codec::kScoreIfPresent)) != 0) {
    return;
  }
  const auto found =
      queues_.find({.keyspace = adding.keyspace,
                    .type = pushes ? codec::DataType::list : codec::DataType::sorted_set,
                    .key = std::string(adding.key),
                    .mark = {}});
  if (found != queues_.end()) {
    ++found->second.coming;
    schedule_check(found->second);
  }
}

std::vector<Wakeup> BlockedClients::wake_next(base::Instant now) {
  std::vector<Wakeup> wakeups;
  if (!open_ || now < first_wakeup_ || !has_keys_in_memory()) {
    return wakeups;
  }
  for (const BlockedClientId& id : std::exchange(new_clients_, {})) {
    if (const auto blocked_client = blocked_clients_.find(id);
        blocked_client != blocked_clients_.end()) {
      admit_client(blocked_client->second, wakeups);
    }
  }
  for (Queue* queue : std::exchange(queues_to_check_, {})) {
    queue->needs_check = false;
    wake_from(*queue, wakeups);
  }
  return wakeups;
}

base::Instant BlockedClients::wake_at() const {
  const bool has_work = !queues_to_check_.empty() || !new_clients_.empty();
  return open_ && has_work && !cold_.is_waiting() ? first_wakeup_ : base::Instant::never();
}

// All checks wait together, because their order decides which of its keys a client is woken for.
// A new client's keys are always among the queues to check.
bool BlockedClients::has_keys_in_memory() {
  if (cold_.is_waiting()) {
    return false;
  }
  kv::StateMachine* const state = queues_to_check_.empty() || !on_fetched_ ? nullptr : state_();
  const port::EngineCache* const cache = state == nullptr ? nullptr : state->engine().cache();
  const auto read_keys = [this] {
    for (const Queue* const queue : queues_to_check_) {
      if (!queue->waiting.empty()) {
        static_cast<void>(elements_of(*queue));
      }
    }
  };
  if (cache != nullptr && cache->may_miss() && fetches_ < kFetchesPerCheckMax &&
      !cold_.attempt(state->engine(), read_keys, [this] { on_fetched_(); })) {
    ++fetches_;
    return false;
  }
  cold_.cancel();
  fetches_ = 0;
  return true;
}

std::optional<std::uint64_t> BlockedClients::elements_of(const Queue& queue) const {
  kv::StateMachine* state = state_();
  if (state == nullptr) {
    return 0;
  }
  if (queue.id->type == kWaitsForRevision) {
    const bool is_due = has_passed_revision(*state, queue.id->keyspace, queue.id->mark);
    return is_due ? queue.called + queue.waiting.size() : 0;
  }
  codec::CommandBuilder builder;
  if (queue.id->type == codec::DataType::stream) {
    builder.add({.code = codec::OpCode::stream_awaited,
                 .keyspace = queue.id->keyspace,
                 .number = static_cast<std::int64_t>(queue.called + queue.waiting.size()),
                 .key = queue.id->key,
                 .value = queue.id->mark});
  } else if (queue.id->type == kWaitsForLock) {
    builder.add({.code = codec::OpCode::is_lock_granted,
                 .keyspace = queue.id->keyspace,
                 .key = queue.id->key,
                 .value = queue.id->mark});
  } else {
    builder.add({.code = codec::OpCode::element_count,
                 .keyspace = queue.id->keyspace,
                 .flags = codec::flags_for(queue.id->type),
                 .number2 = codec::kCountBeforePop,
                 .key = queue.id->key});
  }
  std::string results;
  codec::ResultValue value;
  // After a failed read, the key is checked again at its next write or by the next leader.
  if (!state->read(builder.take(), results).has_value() ||
      !codec::ResultReader(results).next(value).value_or(false)) {
    return 0;
  }
  if (value.kind == codec::ValueKind::integer) {
    return static_cast<std::uint64_t>(value.integer);
  }
  // A transaction may have committed an element. The woken client waits for the write intent like
  // any other command.
  if (codec::is_sole_failure(results, codec::Failure::locked)) {
    return 1;
  }
  // The woken clients meet the refusal themselves, instead of waiting for their timeouts.
  if (codec::is_sole_failure(results, codec::Failure::read_only) ||
      codec::is_sole_failure(results, codec::Failure::loading) ||
      codec::is_sole_failure(results, codec::Failure::not_mergeable)) {
    return queue.called + queue.waiting.size();
  }
  const bool is_other_type = value.kind == codec::ValueKind::failure &&
                             value.integer == static_cast<std::int64_t>(codec::Failure::wrong_type);
  return is_other_type ? std::nullopt : std::optional<std::uint64_t>(0);
}

// The first key that exists determines the command's immediate result.
void BlockedClients::admit_client(BlockedClient& blocked_client, std::vector<Wakeup>& wakeups) {
  blocked_client.is_new = false;
  for (Queue* queue : blocked_client.queues) {
    const std::optional<std::uint64_t> elements = elements_of(*queue);
    if (!elements.has_value()) {
      call(blocked_client, *queue, wakeups);
      wakeups.back().is_other_type = true;
    }
    if (elements != 0) {
      return;
    }
  }
}

void BlockedClients::wake_from(Queue& queue, std::vector<Wakeup>& wakeups) {
  const std::size_t coming = std::exchange(queue.coming, 0);
  if (queue.waiting.empty()) {
    return;
  }
  const std::optional<std::uint64_t> elements = elements_of(queue);
  while (elements.has_value() && queue.called < *elements + coming && !queue.waiting.empty()) {
    call(*queue.waiting.begin()->second, queue, wakeups);
  }
}

void BlockedClients::call(BlockedClient& blocked_client, Queue& queue,
                          std::vector<Wakeup>& wakeups) {
  for (Queue* each : blocked_client.queues) {
    each->waiting.erase(Place{.since = blocked_client.since, .blocked_client = blocked_client.id});
  }
  blocked_client.woken_for = &queue;
  ++queue.called;
  const auto key = std::ranges::find(blocked_client.queues, &queue) - blocked_client.queues.begin();
  wakeups.push_back({.blocked_client = blocked_client.id,
                     .key = static_cast<std::size_t>(key),
                     .will_write = queue.id->type != kWaitsForRevision});
}

}  // namespace ostraka::router
