// Where the keys of a shard's keyspaces are stored.
//
// A flush raises the generation; the keys of earlier ones are out of sight at once and are deleted
// in the background, up to `collected`. After a swap of two keyspaces the keys of each are those
// that are stored under the number of the other one.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "versioned/key.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace ostraka::kv {

struct KeyspaceState {
  // Of the keys that are stored under its number.
  std::uint32_t generation = 0;  // keyspaces without a record have this one
  std::uint32_t collected = 0;   // no key of an earlier generation is left
  // Of the keyspace that clients see. None: its keys are stored under its own number.
  model::KeyspaceId stored_as = {};
  std::uint64_t swapped_at = 0;  // the version of the last swap
};

class Keyspaces {
 public:
  [[nodiscard]] base::Status load(port::Engine& engine, model::ShardId shard);

  // What the stored keys of a keyspace begin with.
  [[nodiscard]] versioned::KeyPrefix prefix(model::KeyspaceId keyspace) const;
  // Of the keys under this number.
  [[nodiscard]] std::uint32_t generation(model::KeyspaceId stored_as) const;
  // Whose keys are stored under this number.
  [[nodiscard]] model::KeyspaceId logical_keyspace_of(model::KeyspaceId stored_as) const;
  // One generation further.
  void flush(model::ShardId shard, model::KeyspaceId keyspace, port::WriteBatch& batch);
  // Each has the keys of the other one from `version` on.
  void swap(model::ShardId shard, const std::pair<model::KeyspaceId, model::KeyspaceId>& both,
            std::uint64_t version, port::WriteBatch& batch);
  // No key of the keyspace has an older version, as clients see it: after a swap each may have
  // another value.
  [[nodiscard]] std::uint64_t swapped_at(model::KeyspaceId keyspace) const;
  // Everything before that generation is deleted.
  void set_collected(model::ShardId shard, versioned::KeyPrefix first_remaining,
                     port::WriteBatch& batch);
  // All but what is collected, which differs between replicas.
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
