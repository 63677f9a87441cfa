#include "lab/protocols/leaderless/node.h"

#include "base/assert.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/leaderless/siblings.h"
#include "lab/protocols/leaderless/ports.h"
#include "lab/protocols/leaderless/wire.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/sim_ports/sim_disk.h"
#include "routing/leaderless/service.h"
#include "routing/leaderless/storage/written_records.h"
#include "routing/router/router.h"

#include <fmt/format.h>

#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::lab::quorums {
namespace {

namespace product = ostraka::leaderless;

constexpr const char* kTick = "tick";
constexpr base::Duration kRequestTime = base::Duration::seconds(1);

// The log is never truncated, so the storage engine can be empty after every restart.
class ClusterHost final : public product::Host {
 public:
  ClusterHost(const Cluster& cluster, port::Executor& executor)
      : cluster_(cluster), executor_(executor) {}
  [[nodiscard]] const std::vector<model::Member>& members() const override {
    return cluster_.members();
  }
  // Without leases for forwarded writes: the lesson shows only the messages of the quorums.
  [[nodiscard]] model::ClusterVersion cluster_version() const override {
    return model::kClusterVersionReplication;
  }
  [[nodiscard]] base::WallTime wall() override { return executor_.wall_now(); }
  void checkpoint(std::move_only_function<void(base::Status)> /*never_done*/) override {}
  [[nodiscard]] bool has_room() const override { return true; }
  [[nodiscard]] bool is_damaged() const override { return false; }
  [[nodiscard]] base::Budget* record_budget() override { return nullptr; }

 private:
  const Cluster& cluster_;
  port::Executor& executor_;
};

// Turns a client's message into a command, and the command's results into the reply.
class ClientCall final : public router::Call {
 public:
  ClientCall(ProcessId from, const Message& request, base::Instant now)
      : client(from), number_(request.fields.integer("number")) {
    codec::Operation operation{.code = codec::OpCode::get, .keyspace = kKeyspace, .key = kKey};
    read_only = !request.fields.has("value");
    if (!read_only) {
      operation.code = codec::OpCode::set;
      operation.value = request.fields.text("value");
    }
    if (request.kind == "get_all") {
      operation.flags = codec::kGetSiblings;
    } else if (request.kind == "put") {
      operation.flags = codec::kSetInContext;
      operation.key2 = request.hidden.text("context");
    }
    codec::CommandBuilder builder;
    builder.add(operation);
    command = base::Buffer::take(builder.take());
    consistency.replicas = static_cast<router::ConsistencyLevel>(request.hidden.integer("copies"));
    deadline = now + kRequestTime;
  }

  void complete(const base::Result<base::ByteView>& results) override {
    if (!results.has_value()) {
      answer = failure(base::name_of(results.error().code));
    } else if (const auto refusal = codec::sole_failure(*results)) {
      answer = failure(refusal->bytes);
    } else {
      answer = success(*results);
    }
  }

  ProcessId client;
  std::optional<Message> answer;

 private:
  [[nodiscard]] Message failure(std::string_view why) const {
    return {.kind = "failed", .fields = {{"number", number_}, {"why", why}}};
  }

  [[nodiscard]] Message success(base::ByteView results) const {
    Message done{.kind = "done", .fields = {{"number", number_}}};
    codec::ResultReader reader(results);
    List values;
    for (codec::ResultValue value; reader.take(value);) {
      if (value.kind == codec::ValueKind::array && reader.take(value)) {
        done.hidden.set("context", value.bytes);
      } else if (value.kind == codec::ValueKind::bytes) {
        values.emplace_back(value.bytes);
      }
    }
    if (read_only) {
      done.fields.set("values", std::move(values));
    }
    if (reached.fallback_replicas > 0) {
      done.fields.set("stand_ins", reached.fallback_replicas);
    }
    return done;
  }

  std::int64_t number_;
};

class ServiceProcess final : public Process {
 public:
  ServiceProcess(const Birth& birth, std::shared_ptr<const Cluster> cluster,
                 const product::Options& options);
  void step(const Event& event, Effects& effects) override;

 private:
  void on(const Started&, Effects& effects);
  void on(const TimerFired&, Effects&) { executor_.fire_due(); }
  void on(const Received& received, Effects& effects);
  void on(const Input&, Effects&) { OSTRAKA_UNREACHABLE("operations are those of clients"); }
  void on(const Durable& durable, Effects& effects);
  [[nodiscard]] List held_after(const std::vector<port::LogEntry>& entries) const;
  void hold(List values, Effects& effects);
  void carry_out(Effects& effects);
  [[nodiscard]] bool has_begun_repair();

  ProcessId self_;
  std::shared_ptr<const Cluster> cluster_;
  StepExecutor executor_;
  ClusterHost host_{*cluster_, executor_};
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  std::unique_ptr<port::Engine> engine_ = engine_memory::open(*files_, executor_, {}).value();
  StoredLog log_;
  FrameCollector transport_;
  Wire wire_;
  product::Service service_;
  std::list<ClientCall> calls_;
  struct Connection {
    std::unique_ptr<router::Session> session;
    std::int64_t number = 0;  // of its last request
  };
  std::map<ProcessId, Connection> connections_;  // destroyed before their calls
  List held_;
  std::uint64_t read_repairs_ = 0;
};

ServiceProcess::ServiceProcess(const Birth& birth, std::shared_ptr<const Cluster> cluster,
                               const product::Options& options)
    : self_(birth.self),
      cluster_(std::move(cluster)),
      executor_(birth.now),
      log_(*birth.storage),
      service_({.executor = executor_,
                .engine = *engine_,
                .log = log_,
                .transport = transport_,
                .host = host_,
                .self = cluster_->node_of(self_),
                .seed = birth.seed},
               options) {}

void ServiceProcess::step(const Event& event, Effects& effects) {
  executor_.begin_step(event.now);
  std::visit([&](const auto& body) { on(body, effects); }, event.body);
  effects.at(0);
  effects.arm(kTick, executor_.end_step());
  carry_out(effects);
}

// A write may have become durable before the crash without the process being notified.
void ServiceProcess::on(const Started&, Effects& effects) {
  hold(held_after(log_.found()), effects);
  const base::Status opened = service_.open();
  OSTRAKA_ASSERT(opened.has_value(), "the laboratory's disks are never damaged");
  service_.follow(cluster_->directory());
  for (const model::Member& member : cluster_->members()) {
    if (member.id != cluster_->node_of(self_)) {
      service_.on_connection(member.id, /*is_up=*/true);
    }
  }
}

void ServiceProcess::on(const Received& received, Effects& /*effects*/) {
  const Message& message = *received.message;
  if (received.from.value() <= cluster_->members().size()) {
    service_.on_frame(cluster_->node_of(received.from), wire_.from_lab(received.from, message));
    return;
  }
  Connection& connection = connections_[received.from];
  if (message.fields.integer("number") <= connection.number) {
    return;  // a real connection never duplicates
  }
  connection.number = message.fields.integer("number");
  if (connection.session == nullptr) {
    connection.session = service_.open_session();
  }
  connection.session->submit(calls_.emplace_back(received.from, message, executor_.now()));
}

void ServiceProcess::on(const Durable& durable, Effects& effects) {
  hold(held_after(log_.take_durable(durable.token)), effects);
  log_.notify_durable();
}

List ServiceProcess::held_after(const std::vector<port::LogEntry>& entries) const {
  List values = held_;
  for (const port::LogEntry& entry : entries) {
    const auto records = product::written_records(entry.payload.view(), kKeyspace, kKey).value();
    if (!records.empty()) {
      values = values_of(records.back());
    }
  }
  return values;
}

void ServiceProcess::hold(List values, Effects& effects) {
  if (values != held_) {
    held_ = std::move(values);
    const bool is_owner = cluster_->is_owner(self_);
    effects.at(is_owner ? merges : is_fallback);
    effects.output("holds", {{"values", held_}},
                   is_owner        ? "has " + words_of(held_)
                   : held_.empty() ? "deletes the hint after the handoff"
                                   : fmt::format("stores {} as a hint", words_of(held_)));
  }
  effects.show(std::string(kKey), words_of(held_));
}

void ServiceProcess::carry_out(Effects& effects) {
  log_.write(effects);
  const std::vector<FrameCollector::Frame> frames = transport_.take();
  bool is_repairing = false;
  for (const FrameCollector::Frame& frame : frames) {
    const ProcessId to = cluster_->process_of(frame.to);
    for (Wire::TraceNote& told : wire_.to_lab(to, frame.body)) {
      if (told.step == writes && has_begun_repair()) {
        is_repairing = true;
        effects.at(repairs);
        effects.note("repair", "the replicas differ: read repair before it replies");
      }
      effects.at(told.step == writes && is_repairing ? repairs : told.step);
      effects.send(to, std::move(told.message));
    }
  }
  effects.at(coordinates);
  for (auto call = calls_.begin(); call != calls_.end();) {
    if (call->answer.has_value()) {
      effects.send(call->client, *call->answer);
      call = calls_.erase(call);
    } else {
      ++call;
    }
  }
}

// Whether a repair began since the last call. Only the service can distinguish it from a write.
bool ServiceProcess::has_begun_repair() {
  const std::uint64_t begun = service_.status().counters.read_repairs;
  return std::exchange(read_repairs_, begun) != begun;
}

}  // namespace

std::unique_ptr<Process> make_node(const Birth& birth, std::shared_ptr<const Cluster> cluster,
                                   const product::Options& options) {
  return std::make_unique<ServiceProcess>(birth, std::move(cluster), options);
}

}  // namespace ostraka::lab::quorums
