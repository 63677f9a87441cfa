#include "protocol/core/reads/read_index.h"

#include <algorithm>
#include <optional>

namespace ostraka::protocol {

void ReadIndex::add(const PendingRead& read) {
  if (host_.has_read_lease()) {
    answer(read, host_.commit_index());
    return;
  }
  if (!pending_.add(read)) {
    refuse(read, base::ErrorCode::busy);
    return;
  }
  host_.arm_deadline(read.deadline);
  advance();
}

// Answers the reads whose round is confirmed, then starts one round for the rest. It loops because
// a sole voter confirms its own round at once.
void ReadIndex::answer_confirmed() {
  for (;;) {
    const std::uint64_t confirmed = host_.confirmed_round();
    const bool leased = host_.has_read_lease();
    while (const auto read = pending_.take_ready(leased, confirmed)) {
      answer(*read, leased ? host_.commit_index() : read->index);
    }
    if (!pending_.wants_round()) {
      return;
    }
    const std::uint64_t round = host_.start_read_round();
    pending_.begin_round(round, host_.commit_index());
  }
}

void ReadIndex::answer(const PendingRead& read, model::LogIndex index) {
  if (read.origin.is_none()) {
    host_.complete_read(read.id, index);
    return;
  }
  Message& reply = host_.compose_read_reply(read.origin);
  reply.context = read.context;
  reply.index = index;
  // Beyond its match the follower's log may differ from the leader's, and must not be committed.
  reply.commit = std::min(host_.commit_index(), host_.match_of(read.origin));
}

void ReadIndex::refuse(const PendingRead& read, base::ErrorCode code) {
  if (read.origin.is_none()) {
    host_.fail(read.id, code);
    return;
  }
  Message& reply = host_.compose_read_reply(read.origin);
  reply.context = read.context;
  reply.reject = true;
}

void ReadIndex::fail_pending() {
  while (const auto read = pending_.take()) {
    refuse(*read, base::ErrorCode::no_leader);
  }
}

void ReadIndex::forward(RequestId id, model::NodeId leader, base::Instant deadline) {
  if (leader.is_none()) {
    host_.fail(id, base::ErrorCode::no_leader);
    return;
  }
  const std::optional<std::uint64_t> context = forwarded_.add(id, deadline);
  if (!context) {
    host_.fail(id, base::ErrorCode::busy);
    return;
  }
  host_.arm_deadline(deadline);
  host_.compose_read_request(leader).context = *context;
}

bool ReadIndex::on_reply(const Message& reply) {
  const std::optional<RequestId> id = forwarded_.take_answered(reply.context);
  if (!id) {
    return false;
  }
  if (reply.reject) {
    host_.fail(*id, base::ErrorCode::no_leader);
    return false;
  }
  host_.complete_read(*id, reply.index);
  return true;
}

void ReadIndex::fail_forwarded() {
  while (const auto id = forwarded_.take()) {
    host_.fail(*id, base::ErrorCode::no_leader);
  }
}

void ReadIndex::expire(base::Instant now) {
  while (const auto read = pending_.take_expired(now)) {
    refuse(*read, base::ErrorCode::no_quorum);
  }
  while (const auto id = forwarded_.take_expired(now)) {
    host_.fail(*id, base::ErrorCode::no_leader);
  }
}

void ReadIndex::arm_deadlines() {
  host_.arm_deadline(pending_.deadline());
  host_.arm_deadline(forwarded_.deadline());
}

}  // namespace ostraka::protocol
