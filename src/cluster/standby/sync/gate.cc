#include "cluster/standby/sync/gate.h"

#include "cluster/standby/sync/gated_calls.h"
#include "codec/command/operation.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

class GatedSession final : public router::Session {
 public:
  GatedSession(Gate& gate, std::unique_ptr<router::Session> session)
      : calls_(gate, std::move(session)) {}

  void submit(router::Call& call) override {
    if (calls_.may_pass_unchecked()) [[likely]] {
      calls_.session().submit(call);
    } else {
      submit_checked(call);
    }
  }
  [[nodiscard]] std::size_t in_flight() const override { return calls_.in_flight(); }

 private:
  // Not inlined, so that submit() needs no stack frame.
  [[gnu::noinline]] void submit_checked(router::Call& call) {
    const base::Result<router::Call*> proxy =
        calls_.admit(call, {.access = access_of(call.command.view())});
    if (proxy.has_value()) {
      calls_.session().submit(**proxy);
    } else {
      call.complete(std::unexpected(proxy.error()));
    }
  }

  GatedCalls calls_;
};

class GatedTransaction final : public router::Transaction {
 public:
  GatedTransaction(Gate& gate, std::unique_ptr<router::Transaction> transaction)
      : transaction_(*transaction), calls_(gate, std::move(transaction)) {}

  void submit(router::Call& call) override {
    if (may_pass_unchecked()) [[likely]] {
      transaction_.submit(call);
      return;
    }
    const Access access = access_of(call.command.view());
    whole_.access = std::max(whole_.access, access);
    whole_.committed.add_command(calls_.map(), call.command.view());
    if (router::Call* const proxy = admit(call, {.access = access, .is_deferred = true})) {
      transaction_.submit(*proxy);
    }
  }

  void commit(router::Call& call) override {
    if (may_pass_unchecked()) [[likely]] {
      transaction_.commit(call);
      return;
    }
    if (has_unseen_calls_) {  // they may have written anything, like a script
      whole_.access = std::max(whole_.access, Access::runs_script);
      whole_.committed.add_everything(calls_.map().directory());
    }
    if (router::Call* const proxy = admit(call, whole_)) {
      transaction_.commit(*proxy);
    }
  }

  [[nodiscard]] std::size_t in_flight() const override { return calls_.in_flight(); }

 private:
  [[nodiscard]] bool may_pass_unchecked() {
    const bool passes = !refusal_.has_value() && calls_.may_pass_unchecked();
    has_unseen_calls_ = has_unseen_calls_ || passes;
    return passes;
  }

  // Null if the call was refused. The transaction must then not commit without it.
  [[nodiscard]] router::Call* admit(router::Call& call, CallEffect effect) {
    const base::Result<router::Call*> proxy =
        refusal_.has_value() ? std::unexpected(*refusal_) : calls_.admit(call, std::move(effect));
    if (proxy.has_value()) {
      return *proxy;
    }
    refusal_ = proxy.error();
    call.complete(std::unexpected(proxy.error()));
    return nullptr;
  }

  router::Transaction& transaction_;
  CallEffect whole_;
  bool has_unseen_calls_ = false;
  std::optional<base::Error> refusal_;
  GatedCalls calls_;
};

std::unique_ptr<router::Transaction> gated(Gate& gate,
                                           std::unique_ptr<router::Transaction> transaction) {
  return transaction == nullptr ? nullptr
                                : std::make_unique<GatedTransaction>(gate, std::move(transaction));
}

}  // namespace

Gate::Gate(const LocalCluster& cluster, ReplyHolder& holder, std::function<bool()> holds_lock)
    : router_(cluster.router),
      cluster_(cluster),
      holder_(holder),
      holds_lock_(std::move(holds_lock)) {}

void Gate::set_policy(GatePolicy policy) {
  policy_ = std::move(policy);
  is_open_ = policy_ == GatePolicy();
}

bool Gate::has_unchecked_calls() {
  return std::ranges::any_of(sessions_, &GatedCalls::has_unchecked_calls);
}

base::Status Gate::check(Access access, base::ByteView command) const {
  if (is_open_ || access == Access::none) {
    return {};
  }
  if (policy_.role != model::ClusterRole::primary &&
      (access == Access::writes || access == Access::renews_lease)) {
    return base::fail(base::ErrorCode::read_only);
  }
  if (policy_.role == model::ClusterRole::fenced) {
    return base::fail(base::ErrorCode::loading, "its standby was promoted");
  }
  if (!policy_.loading.empty() && uses_any_part(command, policy_.loading)) {
    return base::fail(base::ErrorCode::loading);
  }
  if (lacks_lock()) {
    return base::fail(base::ErrorCode::lock_not_held);
  }
  return {};
}

base::Status Gate::check(model::KeyspaceId keyspace, bool is_write) const {
  if (is_open_) {
    return {};
  }
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::exists, .keyspace = keyspace});
  return check(is_write ? Access::writes : Access::reads, command.take());
}

base::Status Gate::check_script_command(model::KeyspaceId called_in, base::ByteView command) {
  if (policy_.role != model::ClusterRole::primary) {
    base::Status allowed = check(access_of(command), command);
    refusals_ += allowed.has_value() ? 0U : 1U;
    return allowed;
  }
  if (must_be_confirmed(cluster_.map(), called_in) || access_of(command) != Access::writes) {
    return {};
  }
  Footprint footprint;
  footprint.add_command(cluster_.map(), command);
  if (footprint.empty()) {
    return {};
  }
  base::Status admitted = policy_.holds_writes ? holder_.admit() : base::Status();
  ++(admitted.has_value() ? unforeseen_writes_ : refusals_);
  return admitted;
}

std::unique_ptr<router::Session> Gate::open_session() {
  return std::make_unique<GatedSession>(*this, router_.open_session());
}

std::unique_ptr<router::Session> Gate::open_ordered_session() {
  return std::make_unique<GatedSession>(*this, router_.open_ordered_session());
}

std::unique_ptr<router::Transaction> Gate::begin_transaction() {
  return gated(*this, router_.begin_transaction());
}

std::unique_ptr<router::Transaction> Gate::begin_pessimistic(
    const std::shared_ptr<router::TxnPriority>& txn_priority) {
  return gated(*this, router_.begin_pessimistic(txn_priority));
}

std::unique_ptr<router::Transaction> Gate::begin_snapshot(std::optional<base::WallTime> at,
                                                          base::Duration time_max) {
  return gated(*this, router_.begin_snapshot(at, time_max));
}

}  // namespace ostraka::standby
