// The consumer groups of a change stream, as operations on the meta shard.
//
// The groups belong to an ordinary stream in an internal keyspace, so they are replicated and
// behave like any other groups. That stream is empty between commands. A command that delivers or
// claims changes adds a placeholder entry for each of their IDs, runs the ordinary operation, and
// removes the placeholders, all atomically. Because every node computes the same IDs, consumers
// that race for the same changes need no coordination: the group delivers only the IDs after its
// position.
//
// Only a position that has moved backwards could make a delivery skip changes. A counter is
// therefore incremented whenever a position is set, and a delivery checks its version.
//
// Format: docs/formats/changes.md. Threads: values.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/types/stream.h"
#include "model/ids.h"
#include "routing/changes/shards.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

inline constexpr model::KeyspaceId kChangeGroupKeyspace{0xffff'0030U};

class GroupState {
 public:
  struct Group {
    base::ByteView name;
    std::int64_t consumers = 0;
    std::int64_t pending = 0;
    codec::StreamId last_delivered = {};
  };

  // The groups of databases 0 to 15 survive resharding. Those of other keyspaces belong to the
  // keyspace's origin, so a new keyspace with the same name or number starts without groups.
  explicit GroupState(const changes::Keyspace& keyspace);

  // The first result is that of `operation`, applied to the groups.
  [[nodiscard]] codec::CommandBuilder apply(codec::Operation operation) const;
  // The same for an operation that needs these ascending IDs as entries; see result_in(). With a
  // `version`, the command is aborted if a position has been set since list_groups().
  [[nodiscard]] codec::CommandBuilder apply_with_entries(
      codec::Operation operation, std::span<const codec::StreamId> ids,
      std::optional<std::int64_t> version = std::nullopt) const;
  // The result of that operation; empty if the command was aborted.
  [[nodiscard]] static base::ByteView result_in(base::ByteView results);

  [[nodiscard]] codec::CommandBuilder list_groups() const;
  // Both read the results of list_groups(), into which the names point.
  [[nodiscard]] static std::vector<Group> groups_in(base::ByteView results);
  [[nodiscard]] static std::int64_t version_in(base::ByteView results);

  // A command, and its result. Nothing: the group has no pending change, or does not exist.
  [[nodiscard]] codec::CommandBuilder find_oldest_pending(base::ByteView group) const;
  [[nodiscard]] static std::optional<codec::StreamId> oldest_pending_in(base::ByteView result);

  // Deletes all groups.
  [[nodiscard]] codec::CommandBuilder remove() const;

 private:
  std::string stream_key_;
  std::string counter_key_;
};

}  // namespace ostraka::gateway::resp
