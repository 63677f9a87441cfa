// Answers the questions about shared storage that the leader of the meta shard asks each node.
//
// Format: docs/formats/admin_frame.md. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/shared_storage/parts.h"
#include "port/task/task.h"
#include "port/task/task_group.h"
#include "storage/tables/garbage.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace ostraka::cluster {

inline constexpr base::ByteView kEncryptedNode = "\1";

struct TableRequest {
  enum class Kind : std::uint8_t {
    read_marker = 1,  // of the store whose folder `location` names -> kEncryptedNode, or nothing
    list_use = 2,     // of the keyspace -> tables::TableUse
    find_tables = 3,  // that the node needs of the store with this folder, at this URL -> nothing
  };
  Kind kind = Kind::read_marker;
  tables::Location location = {};
  model::KeyspaceId keyspace = {};
};
[[nodiscard]] std::string encode(const TableRequest& request);

// Asks the nodes concurrently, and returns their answers in the same order.
port::Task<std::vector<base::Result<std::string>>> ask_about_tables(
    AdminService& admin, const std::vector<model::NodeId>& nodes, const TableRequest& request);

class TableResponder {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  explicit TableResponder(const SharedStorageParts& parts) : parts_(parts) {}
  void answer(base::ByteView encoded, OnReply on_reply);
  void stop() { tasks_.cancel(); }

 private:
  [[nodiscard]] base::Result<tables::TableUse> use_of(const TableRequest& request) const;
  port::Task<base::Result<std::string>> check_marker(tables::Location store) const;
  port::Task<base::Result<std::string>> find_tables(const tables::Location& store) const;
  port::Task<base::Result<std::string>> list_use(TableRequest request);

  const SharedStorageParts& parts_;
  std::map<model::KeyspaceId, std::uint64_t> checkpointed_;  // the hash of the last answer
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
