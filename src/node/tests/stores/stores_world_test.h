// Test fixture: whole nodes with the store `cold` at s3://old, and a shared keyspace in it.
#pragma once

#include "node/tests/fixtures/recovery_world_test.h"
#include "node/tests/fixtures/status_client_test.h"
#include "platform/sim_ports/sim_object_store.h"

#include <gmock/gmock.h>

#include <map>
#include <memory>
#include <string>

namespace ostraka::node::testing {

class StoresWorld : public RecoveryWorld {
 protected:
  using Objects = std::map<std::string, std::string>;
  static constexpr std::uint32_t kShared = 20;
  static constexpr int kKeys = 10;

  StoresWorld() {
    for (const auto& machine : machines_) {
      machine->open_store = [this](const std::string& url) {
        return url == "s3://old" ? old_ : new_;
      };
    }
  }

  // Each key gets a table of its own, and no cache survives a restart.
  void boot(std::size_t index, Options options = {}) {
    options.raise_version_after = Duration();
    options.tables.block_bytes = 1;
    options.tables.table_bytes = 8;
    options.tables.flush_after = flush_after_;
    options.tables.collect_every = collect_every_;
    options.tables.disk_cache_bytes = 0;
    start(index, std::move(options));
  }
  void boot_cluster(std::size_t nodes) {
    for (std::size_t i = 0; i < nodes; ++i) {
      boot(i, nodes == 1 ? Options() : member());
    }
    ASSERT_TRUE(run_until([this] {
      return leader().has_value() && replica(0)->cluster_version() == model::kClusterVersionNewest;
    }));
    wait(1);
  }
  void wait(int seconds) { scheduler_.run_until(scheduler_.now() + Duration::seconds(seconds)); }
  void order(const std::string& path, const std::string& body) {
    ASSERT_THAT(post(0, path, body), ::testing::HasSubstr(" 200 "));
  }
  // Afterwards each key has the value 1, and is only in the store.
  void create_shared(int grace_seconds, const std::string& fields = {}) {
    order("store/add", R"({"name":"cold","url":"s3://old","keep_unused_ms":)" +
                           std::to_string(grace_seconds * 1000) + "}");
    order("keyspace/create", R"({"name":"shared","database":20,"partition":"range",)"
                             R"("storage":"shared","store":"cold")" +
                                 fields + "}");
    expect_all(kShared, 1, 1);
    wait(9);
    ASSERT_FALSE(tables_in(*old_).empty());
  }
  // Adds `by` to each key from `first` on, as soon as it is served.
  void expect_all(std::uint32_t database, int by, int wanted, int first = 0) {
    for (int i = first; i < kKeys; ++i) {
      std::optional<std::int64_t> value;
      ASSERT_TRUE(run_until([&] {
        value = value.has_value() ? value : add(0, database, "key" + std::to_string(i), by);
        return value.has_value();
      })) << database
          << ", key " << i << ": " << base::name_of(last_error_);
      EXPECT_EQ(value, wanted) << database << ", key " << i;
    }
  }
  void set_outage(bool is_down) {
    old_->faults().outage_from = is_down ? std::optional<std::uint64_t>(0) : std::nullopt;
  }
  static Objects tables_in(sim_ports::SimObjectStore& store) {
    Objects found = store.objects();
    std::erase_if(found, [](const auto& object) { return !object.first.ends_with(".table"); });
    return found;
  }
  std::string status() { return status_of(*machines_[0], scheduler_); }

  Duration flush_after_ = Duration::seconds(5);
  Duration collect_every_ = Duration::seconds(1);
  std::shared_ptr<sim_ports::SimObjectStore> old_ = std::make_shared<sim_ports::SimObjectStore>();
  std::shared_ptr<sim_ports::SimObjectStore> new_ = std::make_shared<sim_ports::SimObjectStore>();
};

}  // namespace ostraka::node::testing
