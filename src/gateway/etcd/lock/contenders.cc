#include "gateway/etcd/lock/contenders.h"

#include "base/assert.h"
#include "gateway/etcd/kv/range_reader.h"
#include "gateway/etcd/lease/lease_id.h"
#include "gateway/etcd/lock/queue_keys.h"
#include "gateway/etcd/watch/watch_hub.h"
#include "port/task/wait.h"

#include <utility>
#include <vector>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr std::int64_t kImplicitLeaseSeconds = 60;
constexpr base::Duration kRetryInterval = base::Duration::milliseconds(500);
// Bounds the contenders that outlive their calls during an outage.
constexpr int kRemovalAttemptsMax = 20;
constexpr const char* kLockKeyIsGone = "mutex: session is expired";

bool is_temporary(const grpc::Status& status) {
  return status.code == grpc::Code::unavailable ||
         status.message == etcd::text_of(etcd::Error::too_many_requests);
}

struct QueueEntry {
  std::string key;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;  // of this contender's put
};

// Takes the bid's value.
port::Task<CallResult<QueueEntry>> join_queue(Context* context, Bid* bid) {
  const etcd::PutRequest request{.key = queue_key(bid->name, bid->lease),
                                 .value = std::move(bid->value),
                                 .lease = bid->lease,
                                 .prev_kv = true};
  const CommandOutcome outcome = co_await execute_command(&context->client, etcd::CommandKind::put,
                                                          bid->caller, etcd::encode(request));
  const CallResult<etcd::PutResponse> put = outcome.unpack<etcd::PutResponse>();
  if (!put.has_value()) {
    co_return std::unexpected(outcome.ok() ? status_of(etcd::Error::timeout) : outcome.status);
  }
  const std::int64_t revision = put->header.revision;
  co_return QueueEntry{
      .key = request.key,
      .create_revision = put->prev_kv.has_value() ? put->prev_kv->create_revision : revision,
      .mod_revision = revision};
}

// Reads the contender's own key and its predecessor.
port::Task<RangeResult> read_queue(Context* context, const Bid* bid, const QueueEntry* entry,
                                   bool checks_write_permission) {
  // Reading the queue checks only the permission to read. The store checks both branches of a Txn,
  // and without compares it never runs the failure branch.
  if (checks_write_permission && !bid->caller.user.empty()) {
    etcd::TxnRequest txn;
    txn.failure.push_back({.request = etcd::DeleteRangeRequest{.key = entry->key}});
    const CommandOutcome checked = co_await execute_command(
        &context->client, etcd::CommandKind::txn, bid->caller, etcd::encode(txn));
    if (!checked.ok()) {
      co_return RangeResult{.status = checked.status};
    }
  }
  etcd::RangeRequest range = queue_range(bid->name, etcd::SortOrder::descend, /*limit=*/2);
  range.keys_only = true;
  range.max_create_revision = entry->create_revision;
  const port::Completion<RangeResult> read;
  RangeReader reader(*context, bid->caller, std::move(range), /*counts=*/nullptr, read.callback());
  co_return co_await read;
}

port::Task<CallResult<Ownership>> wait_until_oldest(Context* context, const Bid* bid,
                                                    const QueueEntry* entry) {
  OSTRAKA_ASSERT(context->watches != nullptr, "the Watch service is registered");
  for (bool has_waited = false;; has_waited = true) {
    const RangeResult queue =
        co_await read_queue(context, bid, entry, /*checks_write_permission=*/has_waited);
    if (is_temporary(queue.status)) {
      co_await port::delay(kRetryInterval);
      continue;
    }
    if (queue.status.code != grpc::Code::ok) {
      co_return std::unexpected(queue.status);
    }
    const std::vector<etcd::KeyValue>& keys = queue.response.kvs;
    if (keys.empty() || keys[0].key != entry->key ||
        keys[0].create_revision != entry->create_revision) {
      co_return std::unexpected(
          grpc::Status{.code = grpc::Code::unknown, .message = kLockKeyIsGone});
    }
    if (keys.size() == 1) {
      co_return Ownership{.header = queue.response.header,
                          .key = entry->key,
                          .create_revision = entry->create_revision,
                          .lease = bid->lease};
    }
    const port::Completion<> deleted;
    const auto watch_deletion = [&](const std::string& key) {
      return context->watches->wait_for(
          {.key = key, .start_revision = queue.response.header.revision + 1, .only_deletes = true},
          deleted.callback());
    };
    const std::unique_ptr<ChangeWait> of_predecessor = watch_deletion(keys[1].key);
    const std::unique_ptr<ChangeWait> of_own_key = watch_deletion(entry->key);
    co_await deleted;
  }
}

etcd::TxnRequest removal_of(const std::string& name, const QueueEntry& entry) {
  etcd::RequestOp deletion{.request = etcd::DeleteRangeRequest{.key = entry.key}};
  if (entry.create_revision != entry.mod_revision) {
    // The call that created the key may hold the lock, unless the queue has an older key.
    const etcd::RangeRequest queue = queue_range(name, etcd::SortOrder::none, /*limit=*/0);
    const etcd::Compare is_oldest{.result = etcd::CompareResult::greater,
                                  .target = etcd::CompareTarget::create,
                                  .key = queue.key,
                                  .create_revision = entry.create_revision - 1,
                                  .range_end = queue.range_end};
    deletion = {.request =
                    etcd::TxnRequest{.compare = {is_oldest}, .success = {}, .failure = {deletion}}};
  }
  return {.compare = {{.target = etcd::CompareTarget::mod,
                       .key = entry.key,
                       .mod_revision = entry.mod_revision}},
          .success = {deletion},
          .failure = {}};
}

// As the node itself, because the caller's token may have expired during the wait.
port::Task<> leave_queue(Context* context, etcd::TxnRequest removal) {
  const etcd::Caller node{.is_internal = true};
  for (int attempts = 1;; ++attempts) {
    const CommandOutcome outcome = co_await execute_command(
        &context->client, etcd::CommandKind::txn, node, etcd::encode(removal));
    if (!is_temporary(outcome.status) || attempts >= kRemovalAttemptsMax) {
      co_return;
    }
    co_await port::delay(kRetryInterval);
  }
}

}  // namespace

struct Contenders::Contender {
  OnDecided on_decided;  // null once the bid is withdrawn or decided
  // The end of the wait or the withdrawal, whichever comes first.
  port::Completion<CallResult<Ownership>> decision;
};

class Contenders::Handle final : public PendingOperation {
 public:
  explicit Handle(std::shared_ptr<Contender> contender) : contender_(std::move(contender)) {}
  // A waiting task sends its removal from here, so that draining sees the command in flight.
  ~Handle() override {
    contender_->on_decided = nullptr;
    contender_->decision.callback()(std::unexpected(grpc::Status{.code = grpc::Code::cancelled}));
  }

 private:
  std::shared_ptr<Contender> contender_;
};

Pending Contenders::contend(Bid bid, OnDecided on_decided) {
  const auto contender = std::make_shared<Contender>();
  contender->on_decided = std::move(on_decided);
  tasks_.spawn(acquire(std::move(bid), contender), [contender](CallResult<Ownership> decision) {
    if (OnDecided report = std::exchange(contender->on_decided, nullptr)) {
      report(std::move(decision));
    }
  });
  return std::make_unique<Handle>(contender);
}

// A withdrawal cancels only the wait. The put is awaited, because the removal needs its revision.
port::Task<CallResult<Ownership>> Contenders::acquire(Bid bid,
                                                      std::shared_ptr<Contender> contender) {
  if (bid.lease == 0) {
    bid.lease = new_lease_id(context_.host);
    const etcd::LeaseGrantRequest grant{.ttl = kImplicitLeaseSeconds, .id = bid.lease};
    const CommandOutcome granted = co_await execute_command(
        &context_.client, etcd::CommandKind::lease_grant, bid.caller, etcd::encode(grant));
    if (!granted.ok() || contender->on_decided == nullptr) {
      co_return std::unexpected(granted.status);
    }
  }
  OSTRAKA_CO_ASSIGN(const QueueEntry entry, co_await join_queue(&context_, &bid));

  port::TaskGroup wait(context_.executor);
  if (contender->on_decided != nullptr) {
    wait.spawn(wait_until_oldest(&context_, &bid, &entry), contender->decision.callback());
  }
  CallResult<Ownership> decision = co_await contender->decision;
  OSTRAKA_ASSERT(!decision.has_value() || contender->on_decided != nullptr,
                 "a withdrawn bid does not keep the lock");
  if (!decision.has_value() && decision.error().message != kLockKeyIsGone) {
    tasks_.spawn(leave_queue(&context_, removal_of(bid.name, entry)));
  }
  co_return decision;
}

}  // namespace ostraka::gateway::etcd_api
