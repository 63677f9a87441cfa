// Where databases 0 to 15 lie, as this server has seen it last, and what follows for a command that
// was encoded for another place. docs/design/0020-cutting.md. Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"
#include "router/router.h"

#include <array>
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

  // How often one of them has got another place.
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] bool is_any_sharded() const;
  // Whether new commands wait for the switch. Not for long: while the mover is away the old place
  // may well serve them.
  [[nodiscard]] bool holds(std::uint32_t database, base::Instant now) const;
  [[nodiscard]] bool holds_any(base::Instant now) const;
  // Which of them the keyspace is, or was lately.
  [[nodiscard]] std::optional<std::uint32_t> number_of(model::KeyspaceId keyspace) const;

 private:
  struct Location {
    model::KeyspaceId cut;  // none: it is whole
    std::optional<base::Instant> held_until;
  };
  std::array<Location, router::kDefaultDatabases> locations_;
  std::map<model::KeyspaceId, std::uint32_t> numbers_;  // of the latest keyspaces
  std::uint64_t count_ = 0;
};

// It was one of databases 0 to 15, and that lies elsewhere now.
[[nodiscard]] bool has_moved(const ServerContext& server, model::KeyspaceId keyspace);
// The command for the places of now; what it watches in a former one counts as changed. None: it
// means something else in another place.
[[nodiscard]] std::optional<std::string> relocate(const ServerContext& server,
                                                  base::ByteView command);
// The keyspace of a database that has gone back to the home shard is dropped: to its clients that
// is database_moves. Other errors stay as they are.
[[nodiscard]] base::Error explain_by_migration(const ServerContext& server, base::ByteView command,
                                               const base::Error& error);

}  // namespace ostraka::gateway::resp
