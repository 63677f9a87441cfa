#include "router/blocking/waiting_room.h"

#include "base/assert.h"
#include "codec/types/collection.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"

#include <algorithm>
#include <utility>

namespace ostraka::router {

WaitingRoom::Queue& WaitingRoom::queue_of(const Wish& wish, std::size_t key) {
  const auto [place, is_new] =
      queues_.try_emplace(QueueId{.keyspace = wish.keyspace,
                                  .type = wish.type,
                                  .key = wish.keys[key],
                                  .mark = wish.marks.empty() ? std::string() : wish.marks[key]},
                          Queue{});
  if (is_new) {
    place->second.id = &place->first;
    if (open_) {
      await(place->second);
    }
  }
  return place->second;
}

void WaitingRoom::await(Queue& queue) {
  if (kv::StateMachine* state = state_()) {
    queue.awaited = state->await(queue.id->keyspace, queue.id->key);
    by_awaited_.emplace(queue.awaited, &queue);
  }
}

void WaitingRoom::forget(Queue& queue) {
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

void WaitingRoom::look_later(Queue& queue) {
  if (open_ && !queue.to_be_looked_at) {
    queue.to_be_looked_at = true;
    to_look_at_.push_back(&queue);
  }
}

void WaitingRoom::drop(Queue& queue) {
  std::erase(to_look_at_, &queue);
  forget(queue);
  queues_.erase(queues_.find(*queue.id));
}

void WaitingRoom::enter(const GuestId& id, const Wish& wish) {
  leave(id);
  Guest& guest = guests_[id];
  guest.id = id;
  guest.since = wish.since;
  for (std::size_t key = 0; key < wish.keys.size(); ++key) {
    Queue& queue = queue_of(wish, key);
    ++queue.named;
    queue.waiting.emplace(Place{.since = guest.since, .guest = id}, &guest);
    guest.queues.push_back(&queue);
    look_later(queue);
  }
  guest.is_new = wish.is_new;
  if (guest.is_new && open_) {
    new_guests_.push_back(id);
  }
}

void WaitingRoom::leave(const GuestId& id) {
  const auto found = guests_.find(id);
  if (found == guests_.end()) {
    return;
  }
  Guest& guest = found->second;
  if (guest.called_for != nullptr) {
    --guest.called_for->called;
    look_later(*guest.called_for);
  }
  for (Queue* queue : guest.queues) {
    queue->waiting.erase(Place{.since = guest.since, .guest = id});
    if (--queue->named == 0) {
      drop(*queue);
    }
  }
  guests_.erase(found);
}

void WaitingRoom::leave_all(model::NodeId node) {
  for (auto next = guests_.lower_bound({.node = node, .number = 0});
       next != guests_.end() && next->first.node == node;
       next = guests_.lower_bound({.node = node, .number = 0})) {
    leave(GuestId(next->first));
  }
}

void WaitingRoom::open(base::Instant first_call) {
  open_ = true;
  first_call_ = first_call;
  for (auto& [id, queue] : queues_) {
    await(queue);
    look_later(queue);
  }
  for (const auto& [id, guest] : guests_) {
    if (guest.is_new) {
      new_guests_.push_back(id);
    }
  }
}

void WaitingRoom::close() {
  open_ = false;
  for (auto& [id, queue] : queues_) {
    forget(queue);
    queue.to_be_looked_at = false;
    queue.coming = 0;
  }
  to_look_at_.clear();
  new_guests_.clear();
}

void WaitingRoom::on_written(const std::vector<std::uint64_t>& awaited) {
  for (const std::uint64_t key : awaited) {
    const auto [first, last] = by_awaited_.equal_range(key);
    std::for_each(first, last, [this](const auto& entry) { look_later(*entry.second); });
  }
}

// Not within a transaction: that may take the element away again, or put a string in its place.
void WaitingRoom::foresee(base::ByteView command) {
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
    look_later(found->second);
  }
}

std::vector<Turn> WaitingRoom::call_next(base::Instant now) {
  std::vector<Turn> turns;
  if (!open_ || now < first_call_) {
    return turns;
  }
  for (const GuestId& id : std::exchange(new_guests_, {})) {
    if (const auto guest = guests_.find(id); guest != guests_.end()) {
      greet(guest->second, turns);
    }
  }
  for (Queue* queue : std::exchange(to_look_at_, {})) {
    queue->to_be_looked_at = false;
    call_from(*queue, turns);
  }
  return turns;
}

base::Instant WaitingRoom::wake_at() const {
  return open_ && (!to_look_at_.empty() || !new_guests_.empty()) ? first_call_
                                                                 : base::Instant::never();
}

std::optional<std::uint64_t> WaitingRoom::elements_of(const Queue& queue) const {
  kv::StateMachine* state = state_();
  if (state == nullptr) {
    return 0;
  }
  codec::CommandBuilder builder;
  if (queue.id->type == codec::DataType::stream) {
    builder.add({.code = codec::OpCode::stream_awaited,
                 .keyspace = queue.id->keyspace,
                 .number = static_cast<std::int64_t>(queue.called + queue.waiting.size()),
                 .key = queue.id->key,
                 .value = queue.id->mark});
  } else if (queue.id->type == kWaitsForClaim) {
    builder.add({.code = codec::OpCode::has_turn,
                 .keyspace = queue.id->keyspace,
                 .key = queue.id->key,
                 .value = queue.id->mark});
  } else {
    builder.add({.code = codec::OpCode::element_count,
                 .keyspace = queue.id->keyspace,
                 .flags = codec::flags_for(queue.id->type),
                 .key = queue.id->key});
  }
  std::string results;
  codec::ResultValue value;
  // What cannot be read now is written again, or read by another leader.
  if (!state->read(builder.take(), results).has_value() ||
      !codec::ResultReader(results).next(value).value_or(false)) {
    return 0;
  }
  if (value.kind == codec::ValueKind::integer) {
    return static_cast<std::uint64_t>(value.integer);
  }
  // A transaction may have committed an element. Who is called waits for it as any command does.
  if (codec::is_sole_failure(results, codec::Failure::claimed)) {
    return 1;
  }
  const bool is_other_type = value.kind == codec::ValueKind::failure &&
                             value.integer == static_cast<std::int64_t>(codec::Failure::wrong_type);
  return is_other_type ? std::nullopt : std::optional<std::uint64_t>(0);
}

// The first key that is there decides what a command does at once.
void WaitingRoom::greet(Guest& guest, std::vector<Turn>& turns) {
  guest.is_new = false;
  for (Queue* queue : guest.queues) {
    const std::optional<std::uint64_t> elements = elements_of(*queue);
    if (!elements.has_value()) {
      call(guest, *queue, turns);
      turns.back().is_other_type = true;
    }
    if (elements != 0) {
      return;
    }
  }
}

void WaitingRoom::call_from(Queue& queue, std::vector<Turn>& turns) {
  const std::size_t coming = std::exchange(queue.coming, 0);
  if (queue.waiting.empty()) {
    return;
  }
  const std::optional<std::uint64_t> elements = elements_of(queue);
  while (elements.has_value() && queue.called < *elements + coming && !queue.waiting.empty()) {
    call(*queue.waiting.begin()->second, queue, turns);
  }
}

void WaitingRoom::call(Guest& guest, Queue& queue, std::vector<Turn>& turns) {
  for (Queue* each : guest.queues) {
    each->waiting.erase(Place{.since = guest.since, .guest = guest.id});
  }
  guest.called_for = &queue;
  ++queue.called;
  const auto key = std::ranges::find(guest.queues, &queue) - guest.queues.begin();
  turns.push_back({.guest = guest.id, .key = static_cast<std::size_t>(key)});
}

}  // namespace ostraka::router
