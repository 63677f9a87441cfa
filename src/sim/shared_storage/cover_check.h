// I-O4: once checkpoints have covered a keyspace, the store always has a cover with all its tables.
//
// Threads: one.
#pragma once

#include "model/directory.h"
#include "model/shard.h"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim {

class CoverCheck {
 public:
  // Returns the violation, or nothing.
  [[nodiscard]] std::string check(const std::map<std::string, std::string>& objects,
                                  const model::Directory& directory);

 private:
  struct Decoded {
    model::ShardBounds bounds;
    std::vector<std::string> table_keys;
  };

  std::map<std::string, Decoded> checkpoints_;  // by key
  std::set<model::KeyspaceId> covered_;
};

}  // namespace ostraka::sim
