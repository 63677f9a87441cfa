// Starts a node: establishes its identity, builds its components in order, and runs the life cycle
// phases.
#pragma once

#include "cluster/admin/http_access.h"
#include "node/lifecycle/bootstrap.h"
#include "node/lifecycle/discovery.h"
#include "node/lifecycle/node_context.h"
#include "node/lifecycle/redundancy_wait.h"
#include "node/lifecycle/reporting.h"
#include "node/lifecycle/serving.h"
#include "node/node.h"
#include "port/task/task_group.h"

#include <functional>
#include <string>
#include <utility>

namespace ostraka::node {

class RedisFrontEnd;

class Node::Impl final {
 public:
  Impl(Environment environment, Options options, NodeListener& listener);
  ~Impl();
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  [[nodiscard]] base::Status start();
  void stop(std::move_only_function<void()> on_stopped);
  void change_secrets(std::string password, std::string peer_secret) {
    context_.change_secrets(std::move(password), std::move(peer_secret));
  }
  void change_standby_passwords(std::string password, std::string lock_password) {
    context_.options.standby.login.password = std::move(password);
    context_.options.standby.lock_password = std::move(lock_password);
  }
  base::Status load_users(base::ByteView text) { return context_.options.redis.users->load(text); }
  [[nodiscard]] const NodeContext& context() const { return context_; }

 private:
  [[nodiscard]] base::Status open_existing_directory(const wal::Identity& stored);
  [[nodiscard]] base::Status begin_empty_directory();
  [[nodiscard]] base::Status initialise();
  [[nodiscard]] base::Status persist_identity();
  void on_admission(const base::Status& admitted);
  [[nodiscard]] base::Status open_as_new_member();
  [[nodiscard]] base::Status write_identity_marker();
  [[nodiscard]] base::Status open();
  [[nodiscard]] base::Status open_storage();
  [[nodiscard]] base::Status open_transport();
  [[nodiscard]] base::Status listen();
  void build_parts();
  void build_access_control();
  void build_store(const StoreHooks& hooks);
  void build_cluster_management(const StoreHooks& hooks);
  void start_consistency_checks();
  void start_cluster_management();
  void watch_version();
  [[nodiscard]] base::Status open_shard();
  [[nodiscard]] base::Status check_membership();
  [[nodiscard]] base::Status open_front_ends();
  [[nodiscard]] base::Status open_console(const admin::HttpAccess& access);

  NodeContext context_;
  Discovery discovery_;
  ClusterBootstrap bootstrap_;
  Serving serving_;
  RedundancyWait redundancy_;
  Reporting reporting_;
  RedisFrontEnd* redis_ = nullptr;  // one of the context's front ends
  port::TaskGroup joining_{context_.environment.executor};
};

}  // namespace ostraka::node
