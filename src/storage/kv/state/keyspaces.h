// Maps a shard's unsharded keyspaces to stored key prefixes, so that FLUSHDB and SWAPDB take
// constant time.
//
// A flush increments the generation. Keys of earlier generations become invisible at once and are
// deleted in the background; `collected` tracks the progress. After a swap, each keyspace uses the
// keys stored under the other's ID.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "storage/versioned/key.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace ostraka::kv {

struct KeyspaceState {
  // These two describe the keys stored under this ID.
  std::uint32_t generation = 0;  // keyspaces without a record are at 0
  std::uint32_t collected = 0;   // no key of an earlier generation is left
  // These two describe the keyspace that clients see. None: its keys are stored under its own ID.
  model::KeyspaceId stored_as = {};
  std::uint64_t swapped_at = 0;  // the version of the last swap
};

class Keyspaces {
 public:
  [[nodiscard]] base::Status load(port::Engine& engine, model::ShardId shard);

  // The prefix of the keyspace's stored keys.
  [[nodiscard]] versioned::KeyPrefix prefix(model::KeyspaceId keyspace) const;
  // The generation of the keys stored under this ID.
  [[nodiscard]] std::uint32_t generation(model::KeyspaceId stored_as) const;
  // The keyspace whose keys are stored under this ID.
  [[nodiscard]] model::KeyspaceId logical_keyspace_of(model::KeyspaceId stored_as) const;
  // Increments the generation.
  void flush(model::ShardId shard, model::KeyspaceId keyspace, port::WriteBatch& batch);
  // Exchanges the keys of the two keyspaces from `version` on.
  void swap(model::ShardId shard, const std::pair<model::KeyspaceId, model::KeyspaceId>& both,
            std::uint64_t version, port::WriteBatch& batch);
  // The minimum version that clients see for the keyspace's keys, because a swap may have changed
  // every value.
  [[nodiscard]] std::uint64_t swapped_at(model::KeyspaceId keyspace) const;
  // Records that all earlier generations are deleted.
  void set_collected(model::ShardId shard, versioned::KeyPrefix first_remaining,
                     port::WriteBatch& batch);
  // Omits `collected`, which differs between replicas.
  [[nodiscard]] std::string encode() const;
  // Errors: corruption.
  [[nodiscard]] static base::Result<Keyspaces> decode(base::ByteView table);
  [[nodiscard]] const std::map<model::KeyspaceId, KeyspaceState>& all() const { return states_; }

 private:
  [[nodiscard]] model::KeyspaceId stored_as(model::KeyspaceId keyspace) const;
  void store(model::ShardId shard, model::KeyspaceId keyspace, port::WriteBatch& batch) const;

  std::map<model::KeyspaceId, KeyspaceState> states_;
};

}  // namespace ostraka::kv
