#include "routing/router/forward/held_writes.h"

#include "codec/command/operation.h"
#include "codec/command/store_failure.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

namespace ostraka::router {
namespace {

// Writes that need no prefetch still ask for the advice after this time or this much data.
constexpr base::Duration kAdviceLifetime = base::Duration::milliseconds(200);
constexpr std::size_t kBytesPerAdvice = std::size_t{256} << 10;
// A larger command is not sent twice, because that would delay other writes more than its fetch.
constexpr std::size_t kPrefetchedBytesMax = std::size_t{8} << 20;
// Unused rate accumulates for this long, so that a late timer does not lower the rate.
constexpr base::Duration kRateBurst = base::Duration::milliseconds(10);
// One large write must not make all others miss their deadlines.
constexpr base::Duration kWriteCostMax = base::Duration::seconds(1);
// A write that was sent later than this before its deadline would risk an unknown outcome.
constexpr base::Duration kCommitTime = base::Duration::milliseconds(500);

bool may_read_tables(base::ByteView command, bool reads_old_values) {
  codec::CommandReader reader(command);
  for (codec::Operation each; reader.next(each).value_or(false);) {
    const bool is_plain_set =
        (each.code == codec::OpCode::set || each.code == codec::OpCode::set_for) && each.flags == 0;
    if (is_plain_set ? reads_old_values
                     : !codec::has_no_key(each.code) && !codec::is_txn_step(each.code) &&
                           !codec::is_shard_operation(each.code)) {
      return true;
    }
  }
  return false;
}

// Empty unless the command is a prepare step.
std::string txn_prepared_by(base::ByteView command) {
  codec::Operation first;
  if (!codec::CommandReader(command).next(first).value_or(false) ||
      first.code != codec::OpCode::prepare) {
    return {};
  }
  return codec::decode_txn_meta(codec::PrepareStep::decode(first).name)
      .value_or(codec::TxnMeta())
      .id;
}

}  // namespace

// After any other error the write proceeds, and gets its own result.
void HeldWrite::complete(const base::Result<base::ByteView>& results) {
  is_fetching = false;
  if (results.has_value()) {
    owner.advice_ = codec::read_advice(*results);
  } else if (results.error().code == base::ErrorCode::deadline_exceeded) {
    error = {base::ErrorCode::busy, "the leader did not fetch its data before the deadline"};
  } else if (results.error().code == base::ErrorCode::no_leader) {
    error = {base::ErrorCode::no_leader, "not sent before its deadline"};
  } else if (codec::is_store_error(results.error().code)) {
    error = results.error();
  }
  owner.context_.request_flush();
}

void HeldWrites::submit(ClientSession& session, Call& call) {
  const base::Instant now = context_.executor.now();
  const base::ByteView command = call.command.view();
  const bool adds_data = !codec::only_removes(command);
  const bool fetches =
      command.size() <= kPrefetchedBytesMax && may_read_tables(command, advice_.reads_old_values);
  refuse_aborted_prepares(command);
  bytes_since_asked_ += command.size();
  const bool asks =
      fetches || (adds_data && (now >= ask_again_at_ || bytes_since_asked_ >= kBytesPerAdvice));
  if (session.held == nullptr) {
    if (!asks && (!adds_data || advice_.bytes_per_second == 0)) {
      writes_.submit(session, call);
      return;
    }
    session.held = &clients_.emplace_back();
    session.held->session = &session;
    session.held->prefetches = open_session_();
  }
  HeldWrite& held = session.held->writes.emplace_back(*this, call);
  held.adds_data = adds_data;
  held.prepared_txn = txn_prepared_by(command);
  context_.request_flush();
  if (asks) {
    ask_again_at_ = now + kAdviceLifetime;
    bytes_since_asked_ = 0;
    held.is_fetching = true;
    held.command = base::Buffer::take(codec::prefetch_command(fetches ? command : ""));
    held.read_only = true;
    held.deadline = call.deadline;
    session.held->prefetches->submit(held);
  }
}

// A coordinator aborts without waiting for its other prepare steps. A step that the abort overtook
// would leave write intents, which block their keys until recovery finds them.
void HeldWrites::refuse_aborted_prepares(base::ByteView command) {
  codec::CommandReader reader(command);
  base::ByteView aborted;
  for (codec::Operation each;
       reader.next(each).value_or(false) && each.code == codec::OpCode::resolve;) {
    if (each.flags != codec::Resolution().flags() || each.value == aborted) {
      continue;
    }
    aborted = each.value;
    for (HeldClient& client : clients_) {
      // Each step of a transaction has a session of its own.
      if (!client.writes.empty() && client.writes.front().prepared_txn == aborted) {
        client.writes.front().error = {base::ErrorCode::conflict, "the transaction was aborted"};
      }
    }
  }
}

// Completing a call may add or abandon clients, so only this loop removes them.
void HeldWrites::flush(base::Instant now) {
  wake_at_ = base::Instant::never();
  for (auto client = clients_.begin(); client != clients_.end();) {
    const bool has_had_turn = release(*client, now);
    if (client->writes.empty()) {
      if (client->session != nullptr) {
        client->session->held = nullptr;
      }
      client = clients_.erase(client);
    } else if (!has_had_turn) {
      ++client;
    } else if (std::next(client) != clients_.end()) {
      clients_.splice(clients_.end(), clients_, client++);
    }
  }
}

bool HeldWrites::release(HeldClient& client, base::Instant now) {
  while (!client.writes.empty() && !client.writes.front().is_fetching) {
    Call& call = client.writes.front().write;
    std::optional<base::Error> error = client.writes.front().error;
    const bool is_limited =
        !error.has_value() && client.writes.front().adds_data && advice_.bytes_per_second > 0;
    if (is_limited && now < paid_at_) {
      if (paid_at_ + kCommitTime < call.deadline) {
        wake_at_ = std::min(wake_at_, paid_at_);
        return false;
      }
      ++context_.counters.busy;
      error = {base::ErrorCode::busy,
               "uploads to the store are slower than the writes; see --store-backlog-mb"};
    }
    client.writes.pop_front();
    if (error.has_value()) {
      context_.finish(*client.session, call, std::unexpected(*error));
      continue;
    }
    writes_.submit(*client.session, call);
    if (is_limited) {
      charge(call.command.size(), now);
      return true;
    }
  }
  return false;
}

void HeldWrites::charge(std::size_t bytes, base::Instant now) {
  const base::Duration cost =
      base::Duration::seconds(static_cast<std::int64_t>(bytes)) / advice_.bytes_per_second;
  paid_at_ = std::max(paid_at_, now - kRateBurst) + std::min(cost, kWriteCostMax);
}

void HeldWrites::fail_all(HeldClient& client, base::ErrorCode code) {
  client.prefetches.reset();
  while (!client.writes.empty()) {
    Call& call = client.writes.front().write;
    client.writes.pop_front();
    context_.finish(*client.session, call, base::fail(code));
  }
}

void HeldWrites::abandon(ClientSession& session) {
  if (HeldClient* const client = std::exchange(session.held, nullptr); client != nullptr) {
    fail_all(*client, base::ErrorCode::cancelled);
    client->session = nullptr;
    context_.request_flush();
  }
}

void HeldWrites::stop() {
  for (HeldClient& client : clients_) {
    fail_all(client, base::ErrorCode::shutting_down);
  }
}

}  // namespace ostraka::router
