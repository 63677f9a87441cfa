// What operators ask about keyspaces, shards and nodes, answered where the home shard is led.
//
// Threads: one reactor. Every request ends, within the deadline of the directory's.
#pragma once

#include "base/result.h"
#include "cluster/controller/controller.h"
#include "cluster/controller/merge_coordinator.h"
#include "cluster/controller/ring_manager.h"
#include "cluster/controller/shard_orders.h"
#include "cluster/directory/directory_access.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/reports/shard_reports.h"
#include "model/directory.h"
#include "port/executor.h"
#include "store/store.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::admin {

// Which of databases 0 to 15 is meant: by the name of its keyspace, or by its number.
[[nodiscard]] std::optional<std::uint32_t> first_database_named(const model::Directory& directory,
                                                                const std::string& name);

class KeyspaceRequests {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    const cluster::ShardReports& reports;
    const cluster::NodeReports& nodes;
    cluster::DirectoryAccess& directory;
    cluster::Merger& merger;
    cluster::ShardOrders& orders;
    cluster::Controller& controller;
    cluster::ShardRecovery& recovery;
    cluster::RingKeeper& rings;
  };

  explicit KeyspaceRequests(const Parts& parts);

  // `what`: keyspaces, shards, nodes, keyspace/create, keyspace/drop, keyspace/show,
  // keyspace/alter, node/change,
  // shard/split, shard/merge, shard/move, shard/transfer, shard/unpin, shard/recover.
  // `body` and the answer are JSON. Requires that this node leads the home shard.
  void handle(const std::string& what, const std::string& body, OnReply on_reply);
  void stop();

 private:
  using Handler = void (KeyspaceRequests::*)(const std::string& body, cluster::ReadDirectory now,
                                             OnReply on_reply);
  // Created, and not all of its shards have a leader yet.
  struct Beginning {
    std::vector<model::ShardId> shards;
    base::Instant deadline;
    std::string answer;
    OnReply on_reply;
    model::KeyspaceId on_ring = {};  // a leaderless one, which not all nodes know yet
  };

  void attempt(Handler handler, const std::string& body, OnReply on_reply);
  void attempt_until(base::Instant deadline, Handler handler, const std::string& body,
                     OnReply on_reply);
  void create(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void create_on_ring(model::KeyspaceRecord record, cluster::ReadDirectory now, OnReply on_reply);
  void write_and_await(const cluster::DirectoryChange& change, const cluster::ReadDirectory& now,
                       Beginning beginning);
  void drop(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void show(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void alter(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  // Of databases 0 to 15 (database_requests.cc). The results are the answer.
  void place(const std::string& body, std::uint32_t database, cluster::ReadDirectory now,
             OnReply on_reply);
  [[nodiscard]] base::Result<std::string> order_place(const std::string& body,
                                                      std::uint32_t database,
                                                      model::Directory& directory,
                                                      cluster::DirectoryChange& change) const;
  [[nodiscard]] base::Result<std::string> order_cut(const std::string& body, std::uint32_t database,
                                                    model::Directory& directory,
                                                    cluster::DirectoryChange& change) const;
  void split(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void merge(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void move(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void recover(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void transfer(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void unpin(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void keep_leader(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  [[nodiscard]] base::Status check_orders() const;
  void write(const cluster::DirectoryChange& change, const cluster::ReadDirectory& now,
             std::string answer, OnReply on_reply);
  void keep(const model::OrderRecord& order, const cluster::ReadDirectory& now, std::string answer,
            OnReply on_reply);
  void change_node(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void list_keyspaces(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void list_shards(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void list_nodes(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  // What is being done to a shard, for people; empty: nothing.
  [[nodiscard]] std::string doing(model::ShardId shard, const model::Directory& directory) const;
  void await_leaders();
  [[nodiscard]] base::Status fit_to_version(model::KeyspaceRecord& keyspace, bool is_new) const;
  [[nodiscard]] std::string name_of(model::NodeId node) const;

  Parts parts_;
  std::vector<Beginning> beginning_;
  std::unique_ptr<port::Timer> timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
