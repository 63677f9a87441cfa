// Answers the questions about shared storage that the leader of the meta shard asks each node.
//
// Format: docs/formats/admin_frame.md. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cluster/shared_storage/parts.h"
#include "tables/garbage.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace ostraka::cluster {

struct TableRequest {
  enum class Kind : std::uint8_t {
    read_marker = 1,  // of the store whose folder `location` names -> nothing
    list_use = 2,     // of the keyspace -> tables::TableUse
  };
  Kind kind = Kind::read_marker;
  tables::Location location = {};
  model::KeyspaceId keyspace = {};
};
[[nodiscard]] std::string encode(const TableRequest& request);

class TableResponder {
 public:
  using OnReply = std::move_only_function<void(base::Result<std::string>)>;

  explicit TableResponder(const SharedStorageParts& parts) : parts_(parts) {}
  void answer(base::ByteView encoded, OnReply on_reply);

 private:
  [[nodiscard]] base::Result<tables::TableUse> use_of(const TableRequest& request) const;
  void list_use(const TableRequest& request, OnReply on_reply);

  const SharedStorageParts& parts_;
  std::map<model::KeyspaceId, std::uint64_t> checkpointed_;  // the hash of the last answer
};

}  // namespace ostraka::cluster
