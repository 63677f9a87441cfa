#include "sim/machine.h"

#include "base/assert.h"
#include "platform/engine_memory/engine_memory.h"
#include "platform/http2/library.h"
#include "platform/lua/lua_interpreter.h"
#include "platform/relay/network.h"
#include "platform/sim_ports/sim_reactor_group.h"
#include "platform/sim_ports/sim_secrets.h"
#include "port/task/task_group.h"
#include "routing/router/shard_client.h"
#include "sim/faults/corrupting_engine.h"

#include <utility>

namespace ostraka::sim {
namespace {

constexpr std::size_t kLogLinesMax = 2000;
constexpr base::Duration kAskLimit = base::Duration::seconds(5);

class SimLog final : public node::Log {
 public:
  SimLog(std::vector<std::string>& lines, const sim_ports::SimScheduler& scheduler)
      : lines_(lines), scheduler_(scheduler) {}
  void write(node::LogLevel, std::string_view line) override {
    if (lines_.size() < kLogLinesMax) {
      const std::int64_t ms = scheduler_.now().as_nanoseconds() / 1'000'000;
      lines_.push_back(std::to_string(ms) + " ms: " + std::string(line));
    }
  }

 private:
  std::vector<std::string>& lines_;
  const sim_ports::SimScheduler& scheduler_;
};

class NoProcessInfo final : public node::ProcessInfo {
 public:
  [[nodiscard]] node::ProcessUsage sample() override { return {}; }
};

}  // namespace

// Members are destroyed in reverse order, so the node goes before its ports.
struct Machine::Process final : node::NodeListener {
  Process(Machine& machine, OnFatal fatal, OnStateHash state_hash, std::uint64_t seed)
      : on_fatal_call(std::move(fatal)),
        on_state_hash_call(std::move(state_hash)),
        name(machine.name_),
        secrets(seed ^ 0x73656372),
        executor(machine.scheduler_, machine.clock_, seed, latency_of(machine, seed)),
        network(machine.fabric_, executor, machine.name_),
        reactors(executor, network, machine.reactors_, seed ^ 0x6c6f6f70),
        relayed(reactors.size() > 1 ? relay::make_network(reactors) : nullptr),
        files(machine.disk_->open_process()),
        log(machine.log_lines_, machine.scheduler_) {}

  static sim_ports::SimExecutor::JobLatency latency_of(Machine& machine, std::uint64_t seed) {
    return [prng = base::Prng(seed ^ 0x6469736b), &machine](unsigned lane) mutable {
      if (lane >= tables::kFirstJobLane && lane - tables::kFirstDiskLane >= tables::kDiskLanes) {
        return base::Duration::microseconds(prng.between(500, 20'000));  // an object store
      }
      // A slow fetch lets other events come between a read's attempts.
      const bool is_slow = lane >= engine_memory::Options().first_fetch_lane &&
                           machine.cached_keys_ > 0 && prng.chance(1, 16);
      return base::Duration::microseconds(prng.between(50, is_slow ? 20'000 : 500)) +
             machine.disk_->faults().extra_latency;
    };
  }

  void on_ready(const node::Addresses&) override { ready = true; }
  void on_fatal(const base::Error& reason) override { on_fatal_call(name, reason); }
  // No fault of the simulator changes a replica's state silently, so this is a bug.
  void on_consistency_check(model::ShardId /*shard*/, cluster::CheckOutcome outcome,
                            const std::string& text) override {
    if (outcome == cluster::CheckOutcome::mismatch) {
      on_fatal_call(name, {base::ErrorCode::corruption, "I-R5: " + text});
    }
  }
  void on_state_hash(model::ShardId shard, model::LogIndex index, std::uint64_t hash) override {
    on_state_hash_call(name, shard, index, hash);
  }

  OnFatal on_fatal_call;
  OnStateHash on_state_hash_call;
  std::string name;
  bool ready = false;
  sim_ports::SimSecrets secrets;
  sim_ports::SimExecutor executor;
  sim_ports::SimNetwork network;
  sim_ports::SimReactorGroup reactors;
  std::unique_ptr<port::Network> relayed;  // for clients; null with one reactor
  std::unique_ptr<port::FileSystem> files;
  SimLog log;
  NoProcessInfo info;
  std::unique_ptr<port::Interpreter> interpreter = script::make_lua_interpreter();
  http2::Library http2;
  std::unique_ptr<node::Node> node;
  port::TaskGroup calls{executor};
};

Machine::Machine(sim_ports::SimScheduler& scheduler, sim_ports::SimFabric& fabric, std::string name,
                 std::uint64_t seed, std::uint32_t reactors)
    : scheduler_(scheduler),
      fabric_(fabric),
      name_(std::move(name)),
      prng_(seed),
      reactors_(reactors),
      disk_(std::make_unique<sim_ports::SimDisk>()),
      rot_(std::make_shared<internal::EngineCorruption>()) {}

Machine::~Machine() { crash(CrashKind::process); }

std::weak_ptr<Machine> Machine::make_copy(const std::string& host) {
  copy_ = std::make_shared<Machine>(scheduler_, fabric_, host, prng_.next());
  copy_->disk_ = std::move(snapshot_);
  copy_->original_ = name_;
  copy_->open_store_ = [](const std::string& url) {
    return base::fail(base::ErrorCode::store_unavailable, url);
  };
  return copy_;
}

base::Status Machine::start(node::Options options, OnFatal on_fatal, OnStateHash on_state_hash) {
  OSTRAKA_ASSERT(!is_running(), "a machine runs one process");
  if (copy_ != nullptr && copy_->name_ == name_) {
    copy_.reset();
  }
  const bool is_copy = !original_.empty();
  options.name = is_copy ? original_ : name_;
  options.peer_listen = name_ + ":7379";
  options.redis_listen = name_ + (is_copy ? ":6380" : ":6379");
  options.http_listen = name_ + (is_copy ? ":8380" : ":8379");
  options.seed = prng_.next();
  process_ =
      std::make_unique<Process>(*this, std::move(on_fatal), std::move(on_state_hash), prng_.next());
  // A hot key would otherwise stay in memory for the whole run.
  constexpr std::uint64_t kEvictsOneIn = 16;
  const engine_memory::Options engine_options{
      .cache = {.keys_max = cached_keys_, .evicts_one_in = kEvictsOneIn, .seed = options.seed},
      .reactors = &process_->reactors};
  node::Environment environment{
      .executor = process_->executor,
      .network = process_->relayed == nullptr ? process_->network : *process_->relayed,
      .files = *process_->files,
      .open_engine = [rot = rot_, engine_options](port::FileSystem& files, port::Executor& executor)
          -> base::Result<std::unique_ptr<port::Engine>> {
        OSTRAKA_ASSIGN(auto engine, engine_memory::open(files, executor, engine_options));
        return internal::make_corrupting_engine(std::move(engine), rot);
      },
      .process = process_->info,
      .log = process_->log,
      .interpreter = process_->interpreter.get(),
      .peer_network = &process_->network,
      .http2 = &process_->http2,
      .secrets = &process_->secrets,
      .reactors = &process_->reactors,
      .open_store = open_store_,
  };
  process_->node =
      std::make_unique<node::Node>(std::move(environment), std::move(options), *process_);
  return process_->node->start();
}

void Machine::crash(CrashKind kind) {
  if (!is_running()) {
    return;
  }
  // Kill before destroying, so that destructors have no visible effect.
  scheduler_.kill(process_->executor.owner());
  if (kind == CrashKind::power) {
    process_->network.vanish();
    disk_->crash_power(prng_);
  } else {
    disk_->crash_process();
  }
  process_.reset();
}

void Machine::wipe() {
  OSTRAKA_ASSERT(!is_running(), "a disk is replaced while the machine is off");
  disk_ = std::make_unique<sim_ports::SimDisk>();
  *rot_ = {};
}

bool Machine::is_invalidated() const { return rot_->spoiled; }

void Machine::spoil() {
  rot_->spoiled = true;
  rot_->found = is_running();
}

void Machine::ask(codec::CommandBuilder command, OnResults on_results) {
  const auto answer = [&scheduler = scheduler_,
                       waiting = std::make_shared<OnResults>(std::move(on_results))](
                          base::Instant at, base::Result<std::string> results) {
    scheduler.schedule(at, sim_ports::OwnerId{}, [waiting, kept = std::move(results)] {
      if (*waiting) {
        std::exchange(*waiting, nullptr)(kept);
      }
    });
  };
  if (!is_running() || !process_->ready) {
    answer(scheduler_.now(), base::fail(base::ErrorCode::shutting_down));
    return;
  }
  answer(scheduler_.now() + kAskLimit + base::Duration::seconds(1),
         base::fail(base::ErrorCode::unknown_outcome));
  process_->executor.post([this, answer, asked = std::move(command)]() mutable {
    const router::ShardClient client(*node()->router());
    process_->calls.spawn(client.call(std::move(asked), local_now() + kAskLimit),
                          [this, answer](const base::Result<std::string>& results) {
                            answer(scheduler_.now(), results);
                          });
  });
}

node::Node* Machine::node() { return is_running() ? process_->node.get() : nullptr; }

sim_ports::OwnerId Machine::owner() const {
  return is_running() ? process_->executor.owner() : sim_ports::OwnerId{};
}

}  // namespace ostraka::sim
