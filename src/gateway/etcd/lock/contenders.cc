#include "gateway/etcd/lock/contenders.h"

#include "base/assert.h"
#include "gateway/etcd/kv/range_reader.h"
#include "gateway/etcd/lease/lease_id.h"
#include "gateway/etcd/lock/queue_keys.h"
#include "gateway/etcd/watch/watch_hub.h"

#include <optional>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr std::int64_t kImplicitLeaseSeconds = 60;
constexpr base::Duration kRetryInterval = base::Duration::milliseconds(500);
// Bounds the contenders that outlive their calls during an outage.
constexpr int kRemovalAttemptsMax = 20;

bool is_temporary(const grpc::Status& status) {
  return status.code == grpc::Code::unavailable ||
         status.message == etcd::text_of(etcd::Error::too_many_requests);
}

}  // namespace

// A method that ends with leave() or report() may have destroyed the contender.
class Contenders::Contender {
 public:
  Contender(Contenders& owner, std::uint64_t id, Bid bid, OnDecided on_decided)
      : owner_(owner),
        context_(owner.context_),
        id_(id),
        bid_(std::move(bid)),
        on_decided_(std::move(on_decided)) {
    if (bid_.lease == 0) {
      grant_lease();
    } else {
      put_key();
    }
  }

  void withdraw() {
    on_decided_ = nullptr;
    // Before that, the callback of the command in flight sees the withdrawal.
    if (state_ == State::waiting) {
      remove_key();
    }
  }

 private:
  enum class State : std::uint8_t { joining, waiting, removing };

  void send(etcd::CommandKind kind, const etcd::Caller& caller, const std::string& request,
            void (Contender::*on_outcome)(const Outcome&)) {
    command_ = context_.client.send(
        {.kind = kind, .caller = caller, .request = request},
        [this, on_outcome](const Outcome& outcome) { (this->*on_outcome)(outcome); });
  }

  void grant_lease() {
    bid_.lease = new_lease_id(context_.host);
    send(etcd::CommandKind::lease_grant, bid_.caller,
         etcd::encode(etcd::LeaseGrantRequest{.ttl = kImplicitLeaseSeconds, .id = bid_.lease}),
         &Contender::on_granted);
  }

  void on_granted(const Outcome& outcome) {
    if (outcome.ok() && on_decided_ != nullptr) {
      put_key();
    } else {
      report(std::unexpected(outcome.status));
    }
  }

  void put_key() {
    key_ = queue_key(bid_.name, bid_.lease);
    const etcd::PutRequest put{
        .key = key_, .value = std::move(bid_.value), .lease = bid_.lease, .prev_kv = true};
    send(etcd::CommandKind::put, bid_.caller, etcd::encode(put), &Contender::on_put);
  }

  void on_put(const Outcome& outcome) {
    const base::Result<etcd::PutResponse> put = etcd::decode<etcd::PutResponse>(outcome.body);
    if (!outcome.ok() || !put.has_value()) {
      report(std::unexpected(outcome.ok() ? status_of(etcd::Error::timeout) : outcome.status));
      return;
    }
    state_ = State::waiting;
    mod_revision_ = put->header.revision;
    create_revision_ = put->prev_kv.has_value() ? put->prev_kv->create_revision : mod_revision_;
    if (on_decided_ == nullptr) {
      remove_key();
    } else {
      read_queue();
    }
  }

  // Reads the contender's own key and its predecessor.
  void read_queue() {
    stop_waiting();
    etcd::RangeRequest range = queue_range(bid_.name, etcd::SortOrder::descend, /*limit=*/2);
    range.keys_only = true;
    range.max_create_revision = create_revision_;
    reader_.emplace(context_, bid_.caller, std::move(range), /*counts=*/nullptr,
                    [this](const RangeResult& result) { on_queue(result); });
  }

  void on_queue(const RangeResult& result) {
    const std::vector<etcd::KeyValue>& keys = result.response.kvs;
    if (is_temporary(result.status)) {
      retry_later(&Contender::check_permission);
    } else if (result.status.code != grpc::Code::ok) {
      fail(result.status);
    } else if (keys.empty() || keys[0].key != key_ || keys[0].create_revision != create_revision_) {
      report(std::unexpected(
          grpc::Status{.code = grpc::Code::unknown, .message = "mutex: session is expired"}));
    } else if (keys.size() == 1) {
      report(Ownership{.header = result.response.header,
                       .key = key_,
                       .create_revision = create_revision_,
                       .lease = bid_.lease});
    } else {
      predecessor_deleted_ = await_deletion(keys[1].key, result.response.header.revision);
      own_key_deleted_ = await_deletion(key_, result.response.header.revision);
    }
  }

  std::unique_ptr<ChangeWait> await_deletion(const std::string& key, std::int64_t after) {
    OSTRAKA_ASSERT(context_.watches != nullptr, "the Watch service is registered");
    return context_.watches->wait_for(
        {.key = key, .start_revision = after + 1, .only_deletes = true},
        [this] { check_permission(); });
  }

  // Reading the queue checks only the permission to read. The store checks both branches of a Txn,
  // and without compares it never runs the failure branch.
  void check_permission() {
    if (bid_.caller.user.empty()) {
      read_queue();
      return;
    }
    stop_waiting();
    etcd::TxnRequest txn;
    txn.failure.push_back({.request = etcd::DeleteRangeRequest{.key = key_}});
    send(etcd::CommandKind::txn, bid_.caller, etcd::encode(txn), &Contender::on_permission);
  }

  void on_permission(const Outcome& outcome) {
    if (outcome.ok()) {
      read_queue();
    } else if (is_temporary(outcome.status)) {
      retry_later(&Contender::check_permission);
    } else {
      fail(outcome.status);
    }
  }

  void stop_waiting() {
    reader_.reset();
    predecessor_deleted_.reset();
    own_key_deleted_.reset();
    if (timer_ != nullptr) {
      timer_->disarm();
    }
  }

  void retry_later(void (Contender::*step)()) {
    retried_step_ = step;
    if (timer_ == nullptr) {
      timer_ = context_.executor.make_timer([this] { (this->*retried_step_)(); });
    }
    timer_->arm(context_.executor.now() + kRetryInterval);
  }

  void fail(const grpc::Status& status) {
    OnDecided on_decided = std::exchange(on_decided_, nullptr);
    remove_key();
    on_decided(std::unexpected(status));
  }

  [[nodiscard]] etcd::TxnRequest removal() const {
    etcd::RequestOp deletion{.request = etcd::DeleteRangeRequest{.key = key_}};
    if (create_revision_ != mod_revision_) {
      // The call that created the key may hold the lock, unless the queue has an older key.
      const etcd::RangeRequest queue = queue_range(bid_.name, etcd::SortOrder::none, /*limit=*/0);
      const etcd::Compare is_oldest{.result = etcd::CompareResult::greater,
                                    .target = etcd::CompareTarget::create,
                                    .key = queue.key,
                                    .create_revision = create_revision_ - 1,
                                    .range_end = queue.range_end};
      deletion = {.request = etcd::TxnRequest{
                      .compare = {is_oldest}, .success = {}, .failure = {deletion}}};
    }
    return {.compare = {{.target = etcd::CompareTarget::mod,
                         .key = key_,
                         .mod_revision = mod_revision_}},
            .success = {deletion},
            .failure = {}};
  }

  // As the node itself, because the caller's token may have expired during the wait.
  void remove_key() {
    stop_waiting();
    state_ = State::removing;
    ++removal_attempts_;
    send(etcd::CommandKind::txn, {.is_internal = true}, etcd::encode(removal()),
         &Contender::on_removed);
  }

  void on_removed(const Outcome& outcome) {
    if (is_temporary(outcome.status) && removal_attempts_ < kRemovalAttemptsMax) {
      retry_later(&Contender::remove_key);
    } else {
      leave();
    }
  }

  void report(std::expected<Ownership, grpc::Status> decision) {
    OnDecided on_decided = std::exchange(on_decided_, nullptr);
    leave();
    if (on_decided != nullptr) {
      on_decided(std::move(decision));
    }
  }

  void leave() { owner_.contenders_.erase(std::uint64_t{id_}); }

  Contenders& owner_;
  Context& context_;
  std::uint64_t id_;
  Bid bid_;
  OnDecided on_decided_;  // null once the bid is withdrawn or has failed
  State state_ = State::joining;
  std::string key_;
  std::int64_t create_revision_ = 0;
  std::int64_t mod_revision_ = 0;  // of this contender's put
  int removal_attempts_ = 0;
  Pending command_;
  std::optional<RangeReader> reader_;
  std::unique_ptr<ChangeWait> predecessor_deleted_;
  std::unique_ptr<ChangeWait> own_key_deleted_;
  void (Contender::*retried_step_)() = nullptr;
  std::unique_ptr<port::Timer> timer_;
};

class Contenders::Handle final : public PendingOperation {
 public:
  Handle(Contenders& owner, std::uint64_t id) : owner_(owner), id_(id) {}
  ~Handle() override {
    if (const auto found = owner_.contenders_.find(id_); found != owner_.contenders_.end()) {
      found->second->withdraw();
    }
  }

 private:
  Contenders& owner_;
  std::uint64_t id_;
};

Contenders::Contenders(Context& context) : context_(context) {}

Contenders::~Contenders() = default;

Pending Contenders::contend(Bid bid, OnDecided on_decided) {
  const std::uint64_t id = ++last_id_;
  contenders_.emplace(
      id, std::make_unique<Contender>(*this, id, std::move(bid), std::move(on_decided)));
  return std::make_unique<Handle>(*this, id);
}

}  // namespace ostraka::gateway::etcd_api
