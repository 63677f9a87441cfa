// Shards over a node's router.
//
// Threads: one reactor. The executor and the router must outlive this object.
#pragma once

#include "model/cluster_version.h"
#include "port/executor.h"
#include "port/task/task_group.h"
#include "routing/changes/shards.h"
#include "routing/router/cluster_router.h"
#include "routing/router/shard_client.h"

#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace ostraka::changes {

class RoutedShards final : public Shards {
 public:
  // The requests go through `gate`, if there is one.
  RoutedShards(port::Executor& executor, router::ClusterRouter& router,
               std::function<model::ClusterVersion()> cluster_version,
               router::Router* gate = nullptr)
      : executor_(executor),
        router_(router),
        cluster_version_(std::move(cluster_version)),
        client_(gate == nullptr ? router : *gate) {}

  [[nodiscard]] base::Result<Keyspace> named(std::string_view name) override;
  [[nodiscard]] base::Result<Keyspace> keyspace(model::KeyspaceId id) override;
  [[nodiscard]] std::vector<std::uint32_t> databases() override;
  [[nodiscard]] std::vector<std::string> lower_bounds(model::KeyspaceId keyspace) override;
  [[nodiscard]] model::ShardId shard_at(model::KeyspaceId keyspace,
                                        base::ByteView position) override;
  [[nodiscard]] base::WallTime log_time() override { return router_.log_time_now(); }
  [[nodiscard]] codec::LogRowKind wanted_rows() override { return wanted_rows_; }
  void set_wanted_rows(codec::LogRowKind rows) { wanted_rows_ = rows; }
  void ask(codec::CommandBuilder request, OnResults done) override;

 private:
  struct Database {
    std::uint32_t number = 0;
    model::KeyspaceId origin = {};  // none for databases 0 to 15
  };

  [[nodiscard]] std::optional<Database> database_of(model::KeyspaceId id) const;

  port::Executor& executor_;
  router::ClusterRouter& router_;
  std::function<model::ClusterVersion()> cluster_version_;
  const router::ShardClient client_;
  codec::LogRowKind wanted_rows_ = codec::LogRowKind::changes;
  // The databases of the keyspaces that readers have used. The directory forgets the source of a
  // migration, just as it forgets a dropped keyspace.
  std::map<model::KeyspaceId, Database> seen_;
  port::TaskGroup calls_{executor_};
};

}  // namespace ostraka::changes
