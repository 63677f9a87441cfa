// Reporting: what the node says of itself in INFO, /status and /metrics, and what it gathers from
// the others.
//
// Threads: one reactor.
#pragma once

#include "admin/http_routes.h"
#include "admin/status/node_status.h"
#include "base/metrics_text.h"
#include "gateway/resp/server_info.h"
#include "node/internal/forming.h"
#include "node/internal/node_context.h"
#include "node/internal/written_shards.h"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::node {

class Reporting final : public gateway::resp::ServerInfo, public admin::StatusSource {
 public:
  Reporting(NodeContext& node, const Forming& forming) : node_(node), forming_(forming) {}

  // gateway::resp::ServerInfo
  [[nodiscard]] gateway::resp::ServerFacts facts() override;
  [[nodiscard]] model::ClusterVersion cluster_version() override;
  [[nodiscard]] bool is_catching_up() override;
  [[nodiscard]] gateway::resp::ProcessNames process_names() override;
  [[nodiscard]] std::string_view consensus_engine() override { return node_.engine->name; }
  [[nodiscard]] std::optional<model::Replication> replication_of(
      model::KeyspaceId keyspace) override;
  [[nodiscard]] std::unique_ptr<gateway::resp::WriteTracker> track_writes() override {
    return track_written_shards(node_, log_progress_);
  }
  bool kill_scripts() override;
  [[nodiscard]] std::vector<gateway::resp::DatabaseFacts> databases() override;
  [[nodiscard]] gateway::resp::ScriptFacts scripts() override;
  [[nodiscard]] base::Result<std::unique_ptr<gateway::resp::DumpRequest>> ask_for_dump() override;

  // Without what only the metrics tell: that takes a closer look at every shard.
  [[nodiscard]] admin::NodeFacts node_facts() const;

  // admin::StatusSource
  [[nodiscard]] bool is_ready() const override { return node_.is_ready(); }
  void append_metrics(base::MetricsText& out) const override;
  void cluster_status(std::move_only_function<void(std::string)> on_done) override;

 private:
  [[nodiscard]] std::string whom_it_waits_for() const;
  [[nodiscard]] std::uint64_t expired_keys() const;

  NodeContext& node_;
  const Forming& forming_;
  LogProgressQueries log_progress_{node_};
  // Of the home shard's log when somebody first asked; what stands there may raise the version.
  model::LogIndex end_at_start_;
  bool has_caught_up_ = false;
};

}  // namespace ostraka::node
