// The fixture of all driver tests: a replica around a scripted protocol.
#pragma once

#include "base/budget.h"
#include "codec/command/operation.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "protocol/core/effects.h"
#include "replication/replica/proposals/write_throttle.h"
#include "replication/replica/reads/read_index_frame.h"
#include "replication/replica/replica.h"
#include "replication/replica/testing/memory_log_test.h"
#include "replication/replica/testing/scripted_protocol_test.h"

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::replica::testing {

inline constexpr model::ShardId kShard{1};
inline constexpr model::NodeId kSelf{1};
inline constexpr model::NodeId kPeer{2};
inline constexpr model::NodeId kOther{3};

struct SentMessage {
  protocol::Message message;
  std::vector<std::string> payloads;
};

class TestPeers final : public Peers {
 public:
  bool send(model::ShardId, const protocol::Message& message,
            std::span<const base::Buffer> payloads) override {
    SentMessage& item = sent.emplace_back();
    item.message = message;
    for (const base::Buffer& payload : payloads) {
      item.payloads.emplace_back(payload.view());
    }
    if (on_send) {
      on_send();
    }
    return true;
  }
  bool send_read_index_request(model::ShardId, model::NodeId to, base::ByteView body) override {
    const bool compares = decode_read_index_request(body)->kind == ReadIndexKind::monotonic_clock;
    (compares ? comparisons : requests).emplace_back(to, std::string(body));
    return true;
  }
  bool send_read_index_reply(model::ShardId, model::NodeId to, base::ByteView body) override {
    replies.emplace_back(to, std::string(body));
    return true;
  }

  std::vector<SentMessage> sent;
  std::vector<std::pair<model::NodeId, std::string>> requests;
  std::vector<std::pair<model::NodeId, std::string>> comparisons;  // of monotonic clocks
  std::vector<std::pair<model::NodeId, std::string>> replies;
  std::function<void()> on_send;
};

class TestHost final : public Host {
 public:
  void on_role(model::ShardId, const protocol::RoleChange& change) override {
    roles.push_back(change);
    if (on_role_change) {
      on_role_change();
    }
  }
  void on_members(model::ShardId) override {}
  void on_send_snapshot(model::ShardId, const protocol::SendSnapshot&) override {}
  void on_install_snapshot(model::ShardId, const protocol::SnapshotMeta&) override {}
  void on_discard_snapshot(model::ShardId) override {}
  void on_removed(model::ShardId) override {}
  void on_stopped(model::ShardId, const base::Error& reason) override { stopped = reason; }
  void on_state_hash(model::ShardId, model::LogIndex, std::uint64_t) override {}
  void on_damaged(model::ShardId, const base::Error& error) override { damaged = error; }
  void on_leader_health(model::ShardId, const LeaderHealth& now) override {
    leader_health.push_back(now);
  }

  std::vector<protocol::RoleChange> roles;
  std::optional<base::Error> damaged;
  std::vector<LeaderHealth> leader_health;
  std::optional<base::Error> stopped;
  std::function<void()> on_role_change;
};

class TestSessionListener final : public SessionListener {
 public:
  struct Told {
    model::Serial serial;
    base::Result<std::string> results;
    model::SessionId session;
  };
  void on_result(model::ShardId, model::SessionId session, model::Serial serial,
                 const base::Result<base::ByteView>& results) override {
    if (results.has_value()) {
      told.push_back({serial, std::string(*results), session});
    } else {
      told.push_back({serial, std::unexpected(results.error()), session});
    }
  }
  void on_refused(model::ShardId, model::SessionId, model::Serial first_serial, std::uint32_t count,
                  base::ErrorCode code) override {
    refused.push_back({first_serial, count, code});
  }
  void on_leadership(model::ShardId, bool leads_here, model::NodeId) override {
    leads = leads_here;
  }

  struct Refused {
    model::Serial first_serial;
    std::uint32_t count;
    base::ErrorCode code;
  };
  std::vector<Told> told;
  std::vector<Refused> refused;
  bool leads = false;
};

class TestRead final : public Read {
 public:
  void complete(const base::Result<base::ByteView>& results) override {
    OSTRAKA_ASSERT(!done, "completed once");
    done = true;
    if (results.has_value()) {
      value = std::string(*results);
    } else {
      error = results.error();
    }
  }
  bool done = false;
  std::string value;
  std::optional<base::Error> error;
};

[[nodiscard]] inline std::string set_command(base::ByteView key, base::ByteView value) {
  codec::CommandBuilder builder;
  codec::Operation operation;
  operation.code = codec::OpCode::set;
  operation.keyspace = model::KeyspaceId(1);
  operation.key = key;
  operation.value = value;
  builder.add(operation);
  return builder.take();
}

[[nodiscard]] inline std::string get_command(base::ByteView key) {
  codec::CommandBuilder builder;
  codec::Operation operation;
  operation.code = codec::OpCode::get;
  operation.keyspace = model::KeyspaceId(1);
  operation.key = key;
  builder.add(operation);
  return builder.take();
}

class DriverWorld {
 public:
  explicit DriverWorld(const Options& options = {}, port::ScriptRunner* scripts = nullptr,
                       const engine_memory::CacheModel& cache = {},
                       const kv::StateMachineOptions& state_options = {})
      : executor_(scheduler_, clock_, 1) {
    files_ = disk_.open_process();
    engine_ = *engine_memory::open(*files_, executor_, {.cache = cache});
    auto owned = std::make_unique<ScriptedProtocol>();
    protocol = owned.get();
    protocol->configuration_now.voters.push_back({kSelf, {}, "n1", "n1:1"});
    auto state =
        std::make_unique<kv::StateMachine>(kShard, *engine_, kv::SessionLimits{}, state_options);
    OSTRAKA_ASSERT(state->load().has_value(), "an empty engine loads");
    log.set_manual(true);
    Parts parts{kShard,           kSelf, executor_, log, peers, host,    std::move(owned),
                std::move(state), {},    {},        {},  {},    scripts, &proposals};
    parts.throttle = &throttle;
    replica = std::make_unique<Replica>(std::move(parts), options);
    replica->set_sessions(&sessions);
  }

  void run(base::Duration duration) { scheduler_.run_until(scheduler_.now() + duration); }
  void run() { run(base::Duration::milliseconds(5)); }
  // Runs the work that is due now, but not the work that it causes.
  void turn() { scheduler_.step(); }
  [[nodiscard]] port::Executor& executor() { return executor_; }
  [[nodiscard]] sim_ports::SimClock& clock() { return clock_; }

  // A protocol that leads alone: each proposal is appended at once and committed when durable.
  void lead() {
    protocol->on_step = [this](const protocol::EventBody& body, protocol::Effects& effects) {
      lead_step(body, effects);
    };
    replica->start();
    replica->campaign();
  }
  void lead_step(const protocol::EventBody& body, protocol::Effects& effects) {
    if (std::holds_alternative<protocol::Campaign>(body)) {
      effects.role_change = {protocol::Role::leader, model::Term(1), kSelf};
    } else if (const auto* propose = std::get_if<protocol::Propose>(&body)) {
      append(protocol::EntryKind::data, propose->payload_bytes, effects);
      effects.proposed.push_back({propose->id, last, model::Term(1)});
    } else if (std::holds_alternative<protocol::PeerUnreachable>(body)) {
      append(protocol::EntryKind::noop, 0, effects);
    } else if (const auto* durable = std::get_if<protocol::Durable>(&body)) {
      protocol->status_now.commit = durable->index;
      effects.apply_upto = durable->index;
    } else if (std::holds_alternative<protocol::StepDown>(body)) {
      effects.role_change = {protocol::Role::follower, model::Term(2), kPeer};
    }
  }
  void append(protocol::EntryKind kind, std::uint32_t bytes, protocol::Effects& effects) {
    last = last.next();
    token = token.next();
    protocol->status_now.last_index = last;
    effects.append.present = true;
    effects.append.token = token;
    effects.append.term = model::Term(1);
    effects.append.index = last;
    effects.append.entries.push_back({last, model::Term(1), kind, bytes});
  }
  // Appends an entry that was not proposed.
  void append_noop() { replica->on_peer_unreachable(kPeer); }
  void raise_version(std::uint16_t version) {
    OSTRAKA_ASSERT(replica->raise_cluster_version(model::ClusterVersion(version)).has_value(),
                   "leads");
    run();
    log.complete(1);
    run();
  }
  void register_session() {
    OSTRAKA_ASSERT(replica->register_session(session).has_value(), "leads");
    run();
    log.complete(1);
    run();
  }
  [[nodiscard]] base::Status submit(std::uint64_t serial, const std::string& command) {
    const base::ByteView commands[] = {command};
    return replica->submit_commands(session, model::Serial(serial), {}, commands);
  }

 private:
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimExecutor executor_;
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_;
  std::unique_ptr<port::Engine> engine_;
  TestLog::Disk log_disk_;

 public:
  base::Budget proposals{std::size_t{1} << 40U};  // shared with a test's other users
  WriteThrottle throttle;
  TestLog log{executor_, log_disk_};
  TestPeers peers;
  TestHost host;
  TestSessionListener sessions;
  ScriptedProtocol* protocol = nullptr;
  std::unique_ptr<Replica> replica;
  model::SessionId session{77};
  model::LogIndex last;
  protocol::AppendToken token;
};

}  // namespace ostraka::replica::testing
