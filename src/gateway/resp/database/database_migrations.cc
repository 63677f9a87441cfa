#include "gateway/resp/database/database_migrations.h"

#include "codec/scan/scan_page.h"
#include "codec/txn/transaction.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/script/script_plan.h"
#include "gateway/resp/script/script_request.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

// Long enough to cover an election of the controller.
constexpr base::Duration kHoldMax = base::Duration::seconds(2);
// Far more migrations than can happen while one command is in flight.
constexpr std::size_t kNumbersKept = 1024;

model::KeyspaceId place_now(const ServerContext& server, model::KeyspaceId keyspace) {
  const std::optional<std::uint32_t> number = server.moves.number_of(keyspace);
  return number.has_value() && server.options.cluster == nullptr
             ? current_database(server, {.number = *number}).keyspace
             : keyspace;
}

// Relocates a script request. Returns false if it is malformed or has watched keys.
bool add_relocated_script(const ServerContext& server, codec::Operation script,
                          codec::CommandBuilder& command) {
  base::Result<ScriptRequest> request = decode_script_request(script.value);
  if (!request.has_value() || !request->watched.empty()) {
    return false;
  }
  for (ScriptStep& step : request->steps) {
    step.database = current_database(server, step.database);
  }
  const std::string keys = keys_named_in(server, *request);
  const std::string encoded = encode_script_request(*request);
  script.key2 = keys;
  script.value = encoded;
  command.add(script);
  return true;
}

}  // namespace

DatabaseMigrations::MigrationEvent DatabaseMigrations::detect_changes(const router::Router& router,
                                                                      base::Instant now) {
  MigrationEvent news = MigrationEvent::none;
  for (std::uint32_t number = 0; number < locations_.size(); ++number) {
    Location& place = locations_[number];
    const router::Database database = router.database(number).value_or(router::Database());
    const model::KeyspaceId sharded_keyspace =
        model::is_partitioned(database.keyspace) ? database.keyspace : model::KeyspaceId();
    if (database.is_migration_pending != place.held_until.has_value()) {
      place.held_until =
          database.is_migration_pending ? std::optional(now + kHoldMax) : std::nullopt;
      news = std::max(news, MigrationEvent::hold_changed);
    }
    if (std::exchange(place.sharded_keyspace, sharded_keyspace) != sharded_keyspace) {
      ++count_;
      news = MigrationEvent::location_changed;
    }
    if (!sharded_keyspace.is_none()) {
      numbers_[sharded_keyspace] = number;
    }
  }
  while (numbers_.size() > kNumbersKept) {
    numbers_.erase(numbers_.begin());
  }
  return news;
}

bool DatabaseMigrations::is_any_sharded() const {
  return std::ranges::any_of(
      locations_, [](const Location& place) { return !place.sharded_keyspace.is_none(); });
}

bool DatabaseMigrations::holds(std::uint32_t database, base::Instant now) const {
  return database < locations_.size() && now < locations_[database].held_until.value_or(now);
}

bool DatabaseMigrations::holds_any(base::Instant now) const {
  return std::ranges::any_of(
      locations_, [now](const Location& place) { return now < place.held_until.value_or(now); });
}

std::optional<std::uint32_t> DatabaseMigrations::number_of(model::KeyspaceId keyspace) const {
  if (!model::is_partitioned(keyspace)) {
    return database_of(keyspace);
  }
  const auto found = numbers_.find(keyspace);
  return found == numbers_.end() ? std::nullopt : std::optional(found->second);
}

bool has_moved(const ServerContext& server, model::KeyspaceId keyspace) {
  return server.moves.count() != 0 && place_now(server, keyspace) != keyspace;
}

std::optional<std::string> relocate(const ServerContext& server, base::ByteView command) {
  using codec::OpCode;
  const auto operations = codec::operations_of(command);
  if (!operations.has_value()) {
    return std::nullopt;
  }
  codec::CommandBuilder relocated;
  for (codec::Operation operation : *operations) {
    const OpCode code = operation.code;
    if (code == OpCode::scan || code == OpCode::count || code == OpCode::swap_keyspaces) {
      return std::nullopt;
    }
    if (code == OpCode::check_version && has_moved(server, operation.keyspace)) {
      operation.number = -1;  // matches no version, so the check fails
    }
    operation.keyspace = place_now(server, operation.keyspace);
    operation.keyspace2 = place_now(server, operation.keyspace2);
    if (code != OpCode::run_script) {
      relocated.add(operation);
    } else if (!add_relocated_script(server, operation, relocated)) {
      return std::nullopt;
    }
  }
  return relocated.take();
}

base::Error explain_by_migration(const ServerContext& server, base::ByteView command,
                                 const base::Error& error) {
  codec::CommandReader reader(command);
  for (codec::Operation each;
       error.code == base::ErrorCode::not_found && reader.next(each).value_or(false);) {
    // A backup addresses the keyspace itself, not a database number, so not_found is final. A
    // parallel scan restarts, and then finds the new keyspace or reports that its token has
    // expired.
    if ((each.code == codec::OpCode::choose_snapshot_timestamp ||
         each.code == codec::OpCode::mvcc_rows) &&
        !codec::is_for_parallel_scan(each)) {
      break;
    }
    if (has_moved(server, each.keyspace) || has_moved(server, each.keyspace2)) {
      return {base::ErrorCode::database_moves, {}};
    }
  }
  return error;
}

}  // namespace ostraka::gateway::resp
