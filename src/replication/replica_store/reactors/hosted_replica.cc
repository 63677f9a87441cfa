#include "replication/replica_store/reactors/hosted_replica.h"

#include "replication/replica_store/reactors/read_relay.h"

#include <vector>

namespace ostraka::store {
namespace {

struct RefusedCommands {
  model::SessionId session;
  model::Serial first_serial = {};
  std::size_t count = 0;
};

void report_refusal(ReactorLink& link, model::ShardId shard, const RefusedCommands& refused,
                    base::ErrorCode code) {
  link.to_clients.send([=, &node = link.node] {
    if (node.sessions != nullptr) {
      node.sessions->on_refused(shard, refused.session, refused.first_serial,
                                static_cast<std::uint32_t>(refused.count), code);
    }
  });
}

}  // namespace

void HostedReplica::submit_commands(model::SessionId session, model::Serial first_serial,
                                    model::Serial acknowledged,
                                    std::span<const base::ByteView> commands) {
  std::size_t bytes = 0;
  for (const base::ByteView command : commands) {
    bytes += command.size();
  }
  // The reserved buffer never moves, so the views stay valid.
  std::vector<char> copies;
  copies.reserve(bytes);
  std::vector<base::ByteView> views;
  views.reserve(commands.size());
  for (const base::ByteView command : commands) {
    views.emplace_back(copies.data() + copies.size(), command.size());
    copies.insert(copies.end(), command.begin(), command.end());
  }
  call([this, session, first_serial, acknowledged, copies = std::move(copies),
        views = std::move(views)](replica::Replica& replica) {
    const base::Status status = replica.submit_commands(session, first_serial, acknowledged, views);
    if (!status.has_value()) {
      report_refusal(link_, shard_,
                     {.session = session, .first_serial = first_serial, .count = views.size()},
                     status.error().code);
    }
  });
}

void HostedReplica::register_session(model::SessionId session) {
  call([this, session](replica::Replica& replica) {
    if (const base::Status status = replica.register_session(session); !status.has_value()) {
      report_refusal(link_, shard_, {.session = session}, status.error().code);
    }
  });
}

void HostedReplica::expect_command() {
  call([](replica::Replica& replica) { replica.expect_command(); });
}

void HostedReplica::read(replica::Read& read) { link_.reads.send(shard_, replica_, read); }

void HostedReplica::attach_to_log(port::DurableListener& listener) {
  log_listener_ = &listener;
  link_.node.log.attach(shard_, *this);
}

void HostedReplica::on_durable(std::uint64_t cookie) {
  call([this, cookie](const replica::Replica&) { log_listener_->on_durable(cookie); });
}

void HostedReplica::on_space(bool full) {
  call([this, full](const replica::Replica&) { log_listener_->on_space(full); });
}

void HostedReplica::set_role(const protocol::RoleChange& role) {
  role_ = role;
  update_subscription();
}

// A write commits only after a call from here, so one that commits after a client has subscribed is
// applied with that subscription.
void HostedReplica::update_subscription() {
  if (kv::KeyWatcher* const watcher = link_.node.watcher; watcher != nullptr) {
    const kv::KeyWatcher::Subscription wanted = watcher->subscription(shard_);
    const kv::KeyWatcher::Subscription known = subscription_;
    if (wanted.changes != known.changes || wanted.events != known.events) {
      subscription_ = wanted;
    }
  }
}

kv::KeyWatcher::Subscription HostedReplica::subscription() const {
  return replica_.leads() ? subscription_.load() : kv::KeyWatcher::Subscription();
}

void HostedReplica::on_role_change(const protocol::RoleChange& role) {
  if (std::exchange(has_led_, role.role == protocol::Role::leader)) {
    last_proposed_ = replica_.protocol().status().last_index;
  }
}

}  // namespace ostraka::store
