#include "sim/shared_storage/simulated_store.h"

#include "model/shard_id_ranges.h"
#include "sim/operator.h"
#include "sim/world.h"
#include "storage/kv/shared_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

namespace ostraka::sim {
namespace {

constexpr base::Duration kTableCheckInterval = base::Duration::milliseconds(20);

void add_object_keys(const tables::Manifest& manifest, std::set<std::string>& keys) {
  for (const tables::Run& run : manifest.runs) {
    for (const tables::TableRef& ref : run) {
      keys.insert(manifest.location.folder + name_of(ref.table));
    }
  }
}

}  // namespace

class SimulatedStore::Connection final : public port::ObjectStore {
 public:
  Connection(SimulatedStore& store, std::string machine)
      : store_(store), machine_(std::move(machine)) {}

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    return admit(Request::put, key) ? store_.objects_.put(key, data, mode) : unreachable();
  }
  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    return admit(Request::get, key) ? store_.objects_.get(key, offset, length) : unreachable();
  }
  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    return admit(Request::list, prefix) ? store_.objects_.list(prefix, token) : unreachable();
  }
  base::Status remove(const std::string& key) override {
    return admit(Request::remove, key) ? store_.objects_.remove(key) : unreachable();
  }
  [[nodiscard]] std::string url() const override { return store_.objects_.url(); }

 private:
  bool admit(Request request, const std::string& key) {
    return store_.admit(machine_, request, key);
  }
  static std::unexpected<base::Error> unreachable() {
    return base::fail(base::ErrorCode::deadline_exceeded, "the store cannot be reached");
  }

  SimulatedStore& store_;
  const std::string machine_;
};

SimulatedStore::SimulatedStore(World& world) : world_(world), objects_(world.options().seed) {}

tables::OpenStore SimulatedStore::opener_for(std::string machine) {
  return [this, name = std::move(machine)](const std::string& /*url*/) {
    return std::make_shared<Connection>(*this, name);
  };
}

void SimulatedStore::add_to_cluster() {
  const auto is_answered = std::make_shared<bool>(false);
  world_.admin_operator().insist(
      "store/add",
      fmt::format(R"({{"name":"{}","url":"s3://simulated","keep_unused_ms":0}})", kSimulatedStore),
      [this, is_answered](const Operator::Answer& answer) {
        *is_answered = true;
        is_added_ = answer.status == 200;
      });
  const base::Instant limit = world_.now() + base::Duration::seconds(20);
  while (!*is_answered && !world_.violation() && world_.now() < limit) {
    world_.run_for(base::Duration::milliseconds(10));
  }
  is_added_ ? check_tables_exist() : world_.fail("the store was not added");
}

bool SimulatedStore::admit(const std::string& machine, Request request, const std::string& key) {
  constexpr std::array kMarks{"table_read", "table_uploaded", "tables_listed", "table_collected"};
  if (cut_off_.contains("") || cut_off_.contains(machine)) {
    world_.mark("store_unreachable");
    return false;
  }
  is_changed_ = is_changed_ || request == Request::put || request == Request::remove;
  if (request == Request::remove) {
    checked_.clear();
  }
  if (request == Request::list || key.ends_with(".table")) {
    world_.mark(kMarks.at(std::to_underlying(request)));
  }
  if (crash_.has_value() && crash_->request == request) {
    world_.after_events(machine, std::exchange(crash_, std::nullopt)->events, [this, machine] {
      world_.mark("crash_at_store_request");
      world_.crash(machine, CrashKind::power);
      world_.scheduler().schedule(world_.now() + base::Duration::milliseconds(300),
                                  sim_ports::OwnerId{}, [this, machine] { world_.start(machine); });
    });
  }
  return true;
}

void SimulatedStore::end_faults() {
  cut_off_.clear();
  crash_.reset();
  objects_.faults() = {};
}

// A replica that is not assigned, or is log-only, may lose its tables. If it is assigned again
// before its data is deleted, it lacks them until it has caught up.
void SimulatedStore::add_needed_objects(const model::ShardRecord& shard, Manifests& known,
                                        std::set<std::string>& keys) {
  std::uint64_t& newest = newest_sequences_[shard.id];
  for (std::uint32_t number = 1; number <= world_.names().size(); ++number) {
    const model::NodeId id(number);
    std::uint64_t& unassigned_until = unassigned_until_[{shard.id, id}];
    if (std::ranges::count(shard.replica_nodes, id, &model::ReplicaNode::node) == 0 ||
        std::ranges::count(shard.log_only_nodes, id) != 0) {
      unassigned_until = newest;
      continue;
    }
    node::Node* const node = world_.machine(id).node();
    replica::Replica* const replica =
        node == nullptr || node->store() == nullptr ? nullptr : node->store()->find(shard.id);
    if (replica == nullptr) {
      continue;
    }
    const tables::Manifest& manifest = replica->state_machine().shared_storage()->manifest();
    newest = std::max(newest, manifest.sequence);
    if (manifest.sequence >= unassigned_until &&
        known.emplace(shard.id, id, manifest.sequence).second) {
      add_object_keys(manifest, keys);
    }
  }
}

std::set<std::string> SimulatedStore::needed_objects(Manifests& known) {
  const std::string leader = world_.leader();
  if (leader.empty()) {
    return {};
  }
  const model::Directory& directory = world_.machine(leader).node()->router()->map().directory();
  for (const auto& [name, store] : directory.stores.by_name) {
    dropped_.insert(store.dropped.begin(), store.dropped.end());
  }
  std::set<std::string> keys;
  for (const model::ShardRecord& shard : directory.shards) {
    if (model::has_shared_storage(shard.id) && !dropped_.contains(shard.bounds.keyspace)) {
      add_needed_objects(shard, known, keys);
    }
  }
  return keys;
}

void SimulatedStore::check_tables_exist() {
  if (!is_added_) {
    return;
  }
  for (const std::string& key : needed_objects(checked_)) {
    if (!objects_.objects().contains(key)) {
      world_.fail("I-O1: a manifest refers to " + key + ", which is not in the store");
      return;
    }
  }
  if (const std::string leader = world_.leader();
      !leader.empty() && std::exchange(is_changed_, false)) {
    const auto& directory = world_.machine(leader).node()->router()->map().directory();
    if (const std::string problem = covers_.check(objects_.objects(), directory);
        !problem.empty()) {
      world_.fail("I-O4: " + problem);
      return;
    }
  }
  world_.scheduler().schedule(world_.now() + kTableCheckInterval, sim_ports::OwnerId{},
                              [this] { check_tables_exist(); });
}

void SimulatedStore::await_collection() {
  const base::Instant limit = world_.now() + base::Duration::seconds(60);
  while (is_added_ && !world_.violation()) {
    Manifests none;
    const std::set<std::string> needed = needed_objects(none);
    const auto unused = std::ranges::find_if(objects_.objects(), [&needed](const auto& object) {
      return object.first.ends_with(".table") && !needed.contains(object.first);
    });
    if (unused == objects_.objects().end()) {
      return;
    }
    if (world_.now() >= limit) {
      world_.fail("I-O2: no manifest refers to " + unused->first + ", but it is not deleted");
    }
    world_.run_for(base::Duration::milliseconds(500));
  }
}

std::uint64_t SimulatedStore::bytes() {
  std::uint64_t sum = 0;
  for (const auto& [key, data] : objects_.objects()) {
    sum += data.size();
  }
  return sum;
}

}  // namespace ostraka::sim
