#include "gateway/resp/database/database_migrations.h"

#include "codec/scan/scan_page.h"
#include "codec/txn/transaction.h"
#include "gateway/resp/database/databases.h"
#include "gateway/resp/script/script_plan.h"
#include "gateway/resp/script/script_request.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// Long enough to cover an election of the controller.
constexpr base::Duration kHoldMax = base::Duration::seconds(2);
// Far more migrations than can happen while one command is in flight.
constexpr std::size_t kNumbersKept = 1024;

model::KeyspaceId place_now(const ServerContext& server, model::KeyspaceId keyspace) {
  const std::optional<std::uint32_t> number = model::is_partitioned(keyspace)
                                                  ? server.moves.former_database_of(keyspace)
                                                  : database_of(keyspace);
  const auto now = number.has_value() ? server.router.database(*number) : std::nullopt;
  return now.has_value() ? now->keyspace : keyspace;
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
  std::vector<std::uint32_t> numbers = router.created_databases();
  for (std::uint32_t number = 0; number < router::kDefaultDatabases; ++number) {
    numbers.push_back(number);
    locations_.try_emplace(number, Location{.keyspace = keyspace_of(number), .origin = {}});
  }
  const std::uint64_t count_before = count_;
  const std::map<std::uint32_t, Location> before = std::exchange(locations_, {});
  std::map<model::KeyspaceId, base::Instant> held_until;
  for (const std::uint32_t number : numbers) {
    const router::Database database = router.database(number).value_or(router::Database());
    locations_[number] = {.keyspace = database.keyspace, .origin = database.origin};
    if (database.is_migration_pending) {
      const auto known = held_until_.find(database.keyspace);
      held_until[database.keyspace] = known == held_until_.end() ? now + kHoldMax : known->second;
    }
    const auto earlier = before.find(number);
    if (earlier == before.end() || earlier->second.origin != database.origin) {
      std::erase_if(former_, [number](const auto& each) { return each.second == number; });
    } else if (earlier->second.keyspace != database.keyspace) {
      former_[earlier->second.keyspace] = number;
      ++count_;
    }
  }
  while (former_.size() > kNumbersKept) {
    former_.erase(former_.begin());
  }
  const bool has_other_holds = std::exchange(held_until_, held_until) != held_until;
  if (count_ != count_before) {
    return MigrationEvent::location_changed;
  }
  return has_other_holds ? MigrationEvent::hold_changed : MigrationEvent::none;
}

bool DatabaseMigrations::is_any_sharded() const {
  return std::any_of(locations_.begin(), locations_.lower_bound(router::kDefaultDatabases),
                     [](const auto& each) { return model::is_partitioned(each.second.keyspace); });
}

bool DatabaseMigrations::holds(model::KeyspaceId keyspace, base::Instant now) const {
  const auto found = held_until_.find(keyspace);
  return found != held_until_.end() && now < found->second;
}

bool DatabaseMigrations::holds_any(base::Instant now) const {
  return std::ranges::any_of(held_until_, [now](const auto& each) { return now < each.second; });
}

std::optional<std::uint32_t> DatabaseMigrations::former_database_of(
    model::KeyspaceId keyspace) const {
  const auto found = former_.find(keyspace);
  return found == former_.end() ? std::nullopt : std::optional(found->second);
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
