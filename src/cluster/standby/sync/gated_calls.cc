#include "cluster/standby/sync/gated_calls.h"

#include "base/planted_bug.h"
#include "codec/command/operation.h"

#include <utility>

namespace ostraka::standby {
namespace {

bool may_change_keys(const CallEffect& effect) {
  return effect.access >= Access::runs_script && !effect.is_deferred;
}

// The error for a call that completed without the lock. Its result may be outdated, because the
// standby may have accepted writes by then.
std::unexpected<base::Error> lock_lost_during(const CallEffect& effect) {
  return may_change_keys(effect)
             ? base::fail(base::ErrorCode::unknown_outcome, "this node has lost the failover lock")
             : base::fail(base::ErrorCode::lock_not_held);
}

// A keyspace that no standby follows has no fence. Its scripts therefore run on this node, like
// scripts across shards, where Gate::check_script_command() sees their writes.
base::Buffer with_unfenced_scripts_on_this_node(const router::ShardMap& map,
                                                base::ByteView command) {
  codec::CommandBuilder builder;
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (operation.code == codec::OpCode::run_script &&
        !must_be_confirmed(map, operation.keyspace)) {
      operation.flags |= codec::kScriptCrossShard;
    }
    builder.add(operation);
  }
  return base::Buffer::take(builder.take());
}

}  // namespace

GatedCalls::Proxy::Proxy(GatedCalls& calls, router::Call& call, CallEffect call_effect)
    : owner(calls),
      client(call),
      effect(std::move(call_effect)),
      pair_id(calls.gate_.policy_.pair_id),
      unforeseen_writes(calls.gate_.unforeseen_writes_) {
  command = call.command;
  read_only = call.read_only;
  consistency = call.consistency;
  deadline = call.deadline;
  began = call.began;
  is_followed = call.is_followed;
}

GatedCalls::GatedCalls(Gate& gate, std::unique_ptr<router::Session> session)
    : gate_(gate),
      session_(*session),
      owned_(std::move(session)),
      place_(gate.sessions_.insert(gate.sessions_.end(), this)) {}

GatedCalls::~GatedCalls() {
  gate_.sessions_.erase(place_);
  while (!held_.empty()) {
    gate_.holder_.cancel(held_.front().ticket);
    finish(held_.front(), base::fail(base::ErrorCode::cancelled));
  }
  owned_.reset();
}

bool GatedCalls::has_unchecked_calls() {
  had_unchecked_ = had_unchecked_ && session_.in_flight() > passed_.size();
  return had_unchecked_;
}

base::Result<router::Call*> GatedCalls::admit(router::Call& call, CallEffect effect) {
  base::Status admitted = gate_.check(effect.access, call.command.view());
  if (admitted.has_value() && gate_.policy_.holds_writes && may_change_keys(effect)) {
    admitted = gate_.holder_.admit();
    if (!admitted.has_value()) {
      Footprint footprint = effect.committed;
      footprint.add_command(map(), call.command.view());
      if (footprint.empty()) {
        admitted = {};  // the standby does not follow its keyspace
      }
    }
  }
  if (!admitted.has_value()) {
    ++gate_.refusals_;
    return std::unexpected(admitted.error());
  }
  const auto place = passed_.emplace(passed_.end(), *this, call, std::move(effect));
  place->place = place;
  if (gate_.policy_.role != model::ClusterRole::primary &&
      place->effect.access == Access::runs_script && !call.command.view().empty()) {
    place->command = with_unfenced_scripts_on_this_node(map(), call.command.view());
  }
  return &*place;
}

bool GatedCalls::may_have_left_footprint(const Proxy& proxy) const {
  return has_deferred_unforeseen_ || (proxy.effect.access == Access::runs_script &&
                                      proxy.unforeseen_writes != gate_.unforeseen_writes_);
}

void GatedCalls::on_complete(Proxy& proxy, const base::Result<base::ByteView>& results) {
  if (proxy.effect.is_deferred) {
    has_deferred_unforeseen_ = may_have_left_footprint(proxy);
  }
  if (!results.has_value() || proxy.effect.access == Access::none) {
    finish(proxy, results);
    return;
  }
  if (gate_.lacks_lock()) {
    finish(proxy, lock_lost_during(proxy.effect));
    return;
  }
  // A write that changed nothing is held too: its result may depend on an unconfirmed write.
  Footprint footprint;
  if (gate_.policy_.holds_writes && may_change_keys(proxy.effect) &&
      !planted(base::PlantedBug::standby_acknowledges_early)) {
    footprint = std::move(proxy.effect.committed);
    footprint.add_command(map(), proxy.command.view());
    if (may_have_left_footprint(proxy)) {
      footprint.add_everything(map().directory());
    }
  }
  if (footprint.empty() && !gate_.policy_.is_uncertain) {
    finish(proxy, results);
  } else {
    hold(proxy, footprint, *results);
  }
}

void GatedCalls::hold(Proxy& proxy, const Footprint& footprint, base::ByteView results) {
  held_.splice(held_.end(), passed_, proxy.place);
  proxy.held_results = results;
  proxy.ticket = gate_.holder_.hold(
      footprint,
      {.pair_id = proxy.pair_id,
       .bytes = proxy.command.size() + results.size(),
       .deadline = proxy.deadline},
      [this, &proxy, was_uncertain = gate_.policy_.is_uncertain](const base::Status& released) {
        if (!released.has_value()) {
          finish(proxy, std::unexpected(released.error()));
        } else if (was_uncertain && gate_.lacks_lock()) {
          finish(proxy, lock_lost_during(proxy.effect));
        } else {
          finish(proxy, base::ByteView(proxy.held_results));
        }
      });
}

void GatedCalls::finish(Proxy& proxy, const base::Result<base::ByteView>& results) {
  std::list<Proxy> finished;  // the results may point into the proxy
  finished.splice(finished.end(), proxy.ticket == 0 ? passed_ : held_, proxy.place);
  router::Call& call = proxy.client;
  call.consistency = proxy.consistency;
  call.in_log = proxy.in_log;
  call.reached = proxy.reached;
  call.complete(results);
}

}  // namespace ostraka::standby
