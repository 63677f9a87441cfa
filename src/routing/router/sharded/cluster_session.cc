#include "routing/router/sharded/cluster_session.h"

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "port/script.h"

#include <utility>

namespace ostraka::router {
namespace {

// Held calls poll: a notification would add overhead to every call of every connection.
constexpr base::Duration kHeldRetryInterval = base::Duration::microseconds(500);

}  // namespace

ClusterSession::~ClusterSession() {
  if (alive_ != nullptr) {
    *alive_ = nullptr;
  }
  for (Call* call : std::exchange(held_, {})) {
    call->complete(base::fail(base::ErrorCode::cancelled));
  }
}

// For unsharded databases, the only overhead is one inspection of the command.
void ClusterSession::submit(Call& call) {
  const bool is_mixed = services_.context.has_keyspaces() && call.only_shard.is_none() &&
                        mixes_keyspaces(call.command.view());
  if (held_.empty() && ((!is_mixed && !has_passed_mixed_) || may_pass(is_mixed))) [[likely]] {
    pass_on(call, is_mixed);
    return;
  }
  held_.push_back(&call);
  if (held_.size() == 1) {
    schedule_check();
  }
}

bool ClusterSession::may_pass(bool is_mixed) {
  const bool is_idle = passed_on() == 0;
  has_passed_mixed_ = has_passed_mixed_ && !is_idle;
  return is_idle || (!is_mixed && !has_passed_mixed_) || services_.context.stopped();
}

void ClusterSession::pass_on(Call& call, bool is_mixed) {
  ++passed_;
  const model::KeyspaceId first = codec::first_keyspace(call.command.view());
  if (!is_mixed && !model::is_partitioned(first)) {
    if (services_.context.has_keyspaces() &&
        codec::is_only(call.command.view(), codec::OpCode::run_script)) [[unlikely]] {
      pass_script(call);
    } else {
      meta_shard_->submit(call);
    }
    return;
  }
  if (leaderless_ != nullptr && leaderless_->serves(first)) {
    if (on_ring_ == nullptr) {
      on_ring_ = leaderless_->open_session();
    }
    on_ring_->submit(call);
    return;
  }
  if (sharded_ == nullptr) {
    sharded_ = std::make_unique<ShardedSession>(services_);
  }
  has_passed_mixed_ = is_mixed;
  sharded_->submit(call);
}

// If a script turns out to need other shards, calls that overtook it cannot be undone. So later
// calls wait for a script that looks cross-shard.
void ClusterSession::pass_script(Call& call) {
  codec::Operation run;
  const port::ScriptRunner* const runner = services_.context.options.scripts;
  has_passed_mixed_ = runner != nullptr &&
                      codec::CommandReader(call.command.view()).next(run).value_or(false) &&
                      runner->names_other_keyspaces(run.value);
  const auto script = scripts_.emplace(scripts_.end());
  script->take_over(call, [this, &call, script,
                           number = passed_](const base::Result<base::ByteView>& results) {
    scripts_.erase(script);
    if (!results.has_value() || !codec::is_sole_failure(*results, codec::Failure::several_shards)) {
      call.complete(results);
    } else if (number == passed_) {
      spread(call);
    } else {
      call.complete(base::fail(base::ErrorCode::unsupported,
                               "a function, or a script with computed commands, that goes from "
                               "databases 0 to 15 to one in shards, with more commands behind it "
                               "in its pipeline: wait for its reply, or call it in that one"));
    }
  });
  meta_shard_->submit(*script);
}

// Reruns the script as a cross-shard script. No call has overtaken it, and from now on none can.
void ClusterSession::spread(Call& call) {
  codec::Operation script;
  // A shard has parsed it.
  static_cast<void>(codec::CommandReader(call.command.view()).next(script));
  script.flags |= codec::kScriptCrossShard;
  call.command = base::Buffer::take(codec::command_of({&script, 1}));
  held_.push_front(&call);
  if (held_.size() == 1) {
    schedule_check();
  }
}

void ClusterSession::schedule_check() {
  if (alive_ == nullptr) {
    alive_ = std::make_shared<ClusterSession*>(this);
  }
  services_.async_calls.after(kHeldRetryInterval, [alive = alive_] {
    if (*alive != nullptr) {
      (*alive)->pass_held();
    }
  });
}

// A call may complete synchronously, and its client may then destroy the session.
void ClusterSession::pass_held() {
  const std::shared_ptr<ClusterSession*> alive = alive_;
  while (*alive != nullptr && !held_.empty()) {
    Call& call = *held_.front();
    const bool is_mixed = mixes_keyspaces(call.command.view());
    if (!may_pass(is_mixed)) {
      schedule_check();
      return;
    }
    held_.pop_front();
    pass_on(call, is_mixed);
  }
}

}  // namespace ostraka::router
