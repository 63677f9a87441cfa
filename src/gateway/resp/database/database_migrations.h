// This server's view of which keyspace holds each database, and the relocation of commands that
// were encoded for a previous keyspace. See docs/design/0020. Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "routing/router/router.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace ostraka::gateway::resp {

struct ServerContext;

class DatabaseMigrations {
 public:
  enum class MigrationEvent : std::uint8_t { none, hold_changed, location_changed };
  [[nodiscard]] MigrationEvent detect_changes(const router::Router& router, base::Instant now);

  // The number of location changes seen so far.
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] bool is_any_sharded() const;  // of databases 0 to 15
  // Whether new commands wait for the switchover. The wait is bounded, because the old keyspace may
  // keep serving while the migration is stalled.
  [[nodiscard]] bool holds(model::KeyspaceId keyspace, base::Instant now) const;
  [[nodiscard]] bool holds_any(base::Instant now) const;
  // The database that has moved on from this keyspace. Nothing if the database was dropped since,
  // even if another database has its number now.
  [[nodiscard]] std::optional<std::uint32_t> former_database_of(model::KeyspaceId keyspace) const;

 private:
  struct Location {
    model::KeyspaceId keyspace;
    model::KeyspaceId origin;
  };

  std::map<std::uint32_t, Location> locations_;
  std::map<model::KeyspaceId, base::Instant> held_until_;
  std::map<model::KeyspaceId, std::uint32_t> former_;  // the recent ones
  std::uint64_t count_ = 0;
};

// Whether the keyspace held a database that has since moved to another keyspace.
[[nodiscard]] bool has_moved(const ServerContext& server, model::KeyspaceId keyspace);
// Re-encodes the command for the current keyspaces. A watched key in a previous keyspace counts as
// changed. Returns nullopt if the command would mean something else in another keyspace.
[[nodiscard]] std::optional<std::string> relocate(const ServerContext& server,
                                                  base::ByteView command);
// The source of a migration is dropped soon after it. Maps the resulting not_found to
// database_moves; other errors are unchanged.
[[nodiscard]] base::Error explain_by_migration(const ServerContext& server, base::ByteView command,
                                               const base::Error& error);

}  // namespace ostraka::gateway::resp
