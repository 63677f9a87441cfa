// A replica on another reactor: what the main reactor knows of it, and the way to it.
//
// Threads: the main reactor, except where noted. It is created and destroyed while the other
// reactors are stopped, when no call to the replica is in transit.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"
#include "port/log_store.h"
#include "replication/replica/replica.h"
#include "replication/replica_store/reactors/reactor_link.h"
#include "replication/replica_store/replica_proxy.h"
#include "storage/kv/key_watcher.h"

#include <atomic>
#include <cstdint>
#include <span>
#include <utility>

namespace ostraka::store {

class HostedReplica final : public ReplicaProxy, private port::DurableListener {
 public:
  // `number` distinguishes it from earlier and later replicas of the shard.
  HostedReplica(ReactorLink& link, model::ShardId shard, replica::Replica& replica,
                std::uint64_t number)
      : link_(link), shard_(shard), replica_(replica), number_(number) {}

  // ReplicaProxy
  [[nodiscard]] const protocol::RoleChange& role() const override { return role_; }
  [[nodiscard]] replica::LogPosition applied_at_last_read() const override { return last_read_; }
  void submit_commands(model::SessionId session, model::Serial first_serial,
                       model::Serial acknowledged,
                       std::span<const base::ByteView> commands) override;
  void register_session(model::SessionId session) override;
  void expect_command() override;
  void read(replica::Read& read) override;

  // Calls `function` with the replica, on its reactor.
  template <typename Function>
  void call(Function function) {
    update_subscription();
    link_.to_replicas.send(
        [&replica = replica_, run = std::move(function)]() mutable { run(replica); });
  }
  // As LogStore::attach(), with `listener` called on the replica's reactor.
  void attach_to_log(port::DurableListener& listener);
  void set_role(const protocol::RoleChange& role);
  void set_last_read(replica::LogPosition applied) { last_read_ = applied; }

  // On any reactor.
  [[nodiscard]] const ReactorLink& link() const { return link_; }
  [[nodiscard]] std::uint64_t number() const { return number_; }

  // On the replica's reactor, except for what Store::term() and its neighbours use.
  [[nodiscard]] replica::Replica& replica() const { return replica_; }
  [[nodiscard]] kv::KeyWatcher::Subscription subscription() const;
  void on_role_change(const protocol::RoleChange& role);
  // Whether the entry being applied may have been proposed here. No client waits for a follower.
  [[nodiscard]] bool reports_results() const {
    return replica_.leads() || replica_.applied() < last_proposed_;
  }

 private:
  void on_durable(std::uint64_t cookie) override;
  void on_space(bool full) override;
  void update_subscription();

  ReactorLink& link_;
  const model::ShardId shard_;
  replica::Replica& replica_;
  const std::uint64_t number_;
  port::DurableListener* log_listener_ = nullptr;
  std::atomic<kv::KeyWatcher::Subscription> subscription_;
  // Of the replica's reactor.
  bool has_led_ = false;           // as of the last role change
  model::LogIndex last_proposed_;  // when its last leadership ended
  // Of the main reactor.
  alignas(kCacheLineBytes) protocol::RoleChange role_{protocol::Role::follower, {}, {}};
  replica::LogPosition last_read_;
};

}  // namespace ostraka::store
