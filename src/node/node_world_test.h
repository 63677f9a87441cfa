// Whole nodes on the simulated machine, for tests: started, crashed and restarted on their disks.
#pragma once

#include "base/prng.h"
#include "codec/operation.h"
#include "codec/result_value.h"
#include "engine_memory/engine_memory.h"
#include "node/node.h"
#include "replica/membership_target.h"
#include "replica/replica.h"
#include "script/lua_interpreter.h"
#include "sim_ports/sim_disk.h"
#include "sim_ports/sim_executor.h"
#include "sim_ports/sim_network.h"
#include "sim_ports/sim_scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::node::testing {

using base::Duration;

class KeptLog final : public Log {
 public:
  void write(LogLevel, std::string_view line) override { lines.emplace_back(line); }
  [[nodiscard]] std::size_t count(std::string_view part) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        lines, [part](const std::string& line) { return line.find(part) != std::string::npos; }));
  }
  std::vector<std::string> lines;
};

class NoProcess final : public ProcessInfo {
 public:
  [[nodiscard]] ProcessUsage sample() override { return {}; }
};

class IncrementCall final : public router::Call {
 public:
  void complete(const base::Result<base::ByteView>& results) override {
    done = true;
    if (results.has_value()) {
      codec::ResultReader reader(*results);
      codec::ResultValue value;
      ok = reader.next(value).value_or(false) && value.kind == codec::ValueKind::integer;
      number = value.integer;
    } else {
      error = results.error().code;
    }
  }
  bool done = false;
  bool ok = false;
  std::int64_t number = 0;
  base::ErrorCode error = base::ErrorCode::cancelled;
};

// One HTTP request to a node of the simulated network.
struct Post final : port::StreamHandler {
  std::size_t on_bytes(base::ByteView bytes) override {
    answer.append(bytes);
    return bytes.size();
  }
  void on_closed(const base::Error& /*reason*/) override { closed = true; }
  [[nodiscard]] bool ended() const { return closed || answer.ends_with("}\n"); }

  std::string answer;
  bool closed = false;
  std::unique_ptr<port::Stream> stream;
};

struct Machine : NodeListener {
  Machine(sim_ports::SimScheduler& scheduler_ref, sim_ports::SimFabric& fabric_ref,
          std::string own_name)
      : scheduler(scheduler_ref), fabric(fabric_ref), name(std::move(own_name)) {}

  void on_ready(const Addresses&) override { ready = true; }
  void on_fatal(const base::Error& reason) override { fatal = reason; }

  base::Status start(Options options, std::uint64_t seed) {
    ready = false;
    fatal.reset();
    executor = std::make_unique<sim_ports::SimExecutor>(scheduler, clock, seed, job_latency);
    network = std::make_unique<sim_ports::SimNetwork>(fabric, *executor, name);
    files = disk->open_process();
    options.name = name;
    options.peer_listen = peer;
    options.redis_listen = name + ":6";
    options.http_listen = name + ":8";
    options.seed = seed;
    // The simulated disk is memory: to fill spare segments of 64 MiB would be most of a test.
    options.wal.segment_bytes = 256U << 10;
    options.wal.initial_segment_bytes = 64U << 10;
    const auto open_engine = [this](port::FileSystem& fs, port::Executor& reactor) {
      auto opened = engine_memory::open(fs, reactor, {});
      engine = opened.has_value() ? opened->get() : nullptr;
      return opened;
    };
    node = std::make_unique<Node>(Environment{.executor = *executor,
                                              .network = *network,
                                              .files = *files,
                                              .open_engine = open_engine,
                                              .process = process,
                                              .log = log,
                                              .interpreter = interpreter.get()},
                                  std::move(options), *this);
    return node->start();
  }

  void crash() {
    node.reset();
    network.reset();
    executor.reset();
    files.reset();
    disk->crash_process();
  }

  sim_ports::SimScheduler& scheduler;
  sim_ports::SimFabric& fabric;
  std::string name;
  sim_ports::SimClock clock;
  sim_ports::SimExecutor::JobLatency job_latency;  // of its disk, from the next start on
  std::unique_ptr<port::Interpreter> interpreter = script::make_lua_interpreter();
  std::unique_ptr<sim_ports::SimDisk> disk = std::make_unique<sim_ports::SimDisk>();
  KeptLog log;
  std::string peer = name + ":7";  // listened on; empty: not given
  NoProcess process;
  std::unique_ptr<sim_ports::SimExecutor> executor;
  std::unique_ptr<sim_ports::SimNetwork> network;
  std::unique_ptr<port::FileSystem> files;
  std::unique_ptr<Node> node;
  port::Engine* engine = nullptr;  // of the node
  bool ready = false;
  std::optional<base::Error> fatal;
};

class NodeTest : public ::testing::Test {
 protected:
  NodeTest() {
    for (const char* name : {"n1", "n2", "n3", "n4"}) {
      machines_.push_back(std::make_unique<Machine>(scheduler_, fabric_, name));
    }
  }

  static Options member() {
    Options options;
    options.cluster = {{.name = "n1", .address = "n1:7"},
                       {.name = "n2", .address = "n2:7"},
                       {.name = "n3", .address = "n3:7"}};
    return options;
  }

  static Options joining(std::string member, std::string advertise = {}) {
    Options options;
    options.join = std::move(member);
    options.advertise = std::move(advertise);
    return options;
  }

  void start(std::size_t index, Options options = member()) {
    if (follows_wrong_clocks_) {
      options.store.clock_offset_max = {};
    }
    const base::Status started = machines_[index]->start(std::move(options), prng_.next());
    ASSERT_TRUE(started.has_value()) << started.error().to_string();
  }

  bool run_until(const std::function<bool()>& condition, Duration limit = Duration::seconds(30)) {
    const base::Instant end = scheduler_.now() + limit;
    while (!condition() && scheduler_.now() < end) {
      scheduler_.run_until(scheduler_.now() + Duration::milliseconds(5));
    }
    return condition();
  }

  replica::Replica* replica(std::size_t index) {
    Node* node = machines_[index]->node.get();
    return node == nullptr || node->store() == nullptr ? nullptr
                                                       : node->store()->find(model::ShardId(1));
  }

  std::optional<std::size_t> leader() {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      if (replica(i) != nullptr && replica(i)->status().lease_valid) {
        return i;
      }
    }
    return std::nullopt;
  }

  void start_three() {
    for (std::size_t i = 0; i < 3; ++i) {
      start(i);
    }
    ASSERT_TRUE(run_until([this] { return leader().has_value(); }));
  }

  std::unique_ptr<IncrementCall> increment(router::Session& session, Machine& machine,
                                           const std::string& key, std::int64_t by = 1) {
    auto call = std::make_unique<IncrementCall>();
    codec::CommandBuilder builder;
    builder.add({.code = codec::OpCode::increment,
                 .keyspace = model::KeyspaceId(1),
                 .number = by,
                 .key = key});
    call->command = base::Buffer::take(builder.take());
    call->deadline = machine.executor->now() + Duration::seconds(5);
    session.submit(*call);
    return call;
  }

  // Adds nothing: the present value, read by a write so that it is surely the last.
  std::int64_t value_of(std::size_t index, const std::string& key) {
    auto session = machines_[index]->node->router()->open_session();
    const auto call = increment(*session, *machines_[index], key, 0);
    EXPECT_TRUE(run_until([&] { return call->done; }));
    EXPECT_TRUE(call->ok) << base::name_of(call->error);
    return call->number;
  }

  void add(const std::string& key, std::int64_t by) {
    Machine& machine = *machines_[*leader()];
    auto session = machine.node->router()->open_session();
    const auto call = increment(*session, machine, key, by);
    ASSERT_TRUE(run_until([&] { return call->done && call->ok; }));
  }

  // Where one node's membership has a machine.
  std::string address_of(std::size_t asked, std::size_t machine) {
    for (const auto& each : cluster::all_members(replica(asked)->protocol().configuration())) {
      if (each.name == machines_[machine]->name) {
        return each.peer_address;
      }
    }
    return {};
  }

  void remove(std::size_t index) {
    bool removed = false;
    ASSERT_TRUE(run_until([&] {
      if (replica::Replica* leading = leader().has_value() ? replica(*leader()) : nullptr) {
        const auto target = replica::without(leading->protocol().configuration(),
                                             model::NodeId(static_cast<std::uint32_t>(index) + 1));
        if (!target.has_value()) {
          return removed = true;  // it is gone already
        }
        leading->change_membership(*target, /*joint=*/false, [&removed](const base::Status& done) {
          removed = removed || done.has_value();
        });
      }
      return removed;
    }));
  }

  std::uint64_t incarnations_known(std::size_t index) {
    std::uint64_t known = 0;
    for (const auto& each : cluster::all_members(replica(index)->protocol().configuration())) {
      known += each.incarnation.is_none() ? 0U : 1U;
    }
    return known;
  }

  // The answer to a request of an operator.
  std::string ask(std::size_t index, const std::string& method, const std::string& path,
                  const std::string& body = {}) {
    Post call;
    Machine& machine = *machines_[index];
    machine.network->connect(machine.name + ":8", machine.executor->now() + Duration::seconds(1),
                             [&](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               call.stream = std::move(*stream);
                               call.stream->start(call);
                               call.stream->write(method + " /admin/" + path +
                                                  " HTTP/1.1\r\nHost: n\r\nContent-Length: " +
                                                  std::to_string(body.size()) + "\r\n\r\n" + body);
                             });
    EXPECT_TRUE(run_until([&call] { return call.ended(); }));
    return call.answer;
  }

  std::string post(std::size_t index, const std::string& path, const std::string& body) {
    return ask(index, "POST", path, body);
  }

  base::Prng prng_{42};
  sim_ports::SimScheduler scheduler_;
  sim_ports::SimFabric fabric_{scheduler_, 5};
  std::vector<std::unique_ptr<Machine>> machines_;
  bool follows_wrong_clocks_ = false;  // the nodes that start from now on
};

}  // namespace ostraka::node::testing
