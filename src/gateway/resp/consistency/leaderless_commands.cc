#include "gateway/resp/consistency/leaderless_commands.h"

#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/databases.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>

namespace ostraka::gateway::resp {
namespace {

constexpr std::array kServedWithoutLeader{
    CommandId::set,         CommandId::get,         CommandId::incr,    CommandId::incrby,
    CommandId::decr,        CommandId::decrby,      CommandId::del,     CommandId::unlink,
    CommandId::ostraka_get, CommandId::ostraka_put, CommandId::setex,   CommandId::psetex,
    CommandId::mget,        CommandId::strlen,      CommandId::exists,  CommandId::touch,
    CommandId::type,        CommandId::expire,      CommandId::pexpire, CommandId::expireat,
    CommandId::pexpireat,   CommandId::persist,     CommandId::ttl,     CommandId::pttl,
    CommandId::expiretime,  CommandId::pexpiretime, CommandId::scan,    CommandId::keys,
    CommandId::dbsize,      CommandId::ostraka_scan};

// Indexed by router::ConsistencyLevel.
constexpr std::array<std::string_view, 5> kConsistencyLevelNames{"default", "one", "quorum", "all",
                                                                 "local-quorum"};

bool is_condition(base::ByteView word) {
  return std::ranges::any_of(
      std::array{"nx", "xx", "get", "gt", "lt", "ifeq", "ifne", "ifdeq", "ifdne"},
      [word](const char* each) { return equals_ignoring_case(word, each); });
}

// The argument that makes the command conditional; empty if there is none.
base::ByteView condition_in(const CommandSpec& spec, Arguments args) {
  constexpr std::size_t kFirstOption = 3;
  const bool has_options =
      args.size() > kFirstOption &&
      (spec.id == CommandId::set || spec.id == CommandId::expire || spec.id == CommandId::pexpire ||
       spec.id == CommandId::expireat || spec.id == CommandId::pexpireat);
  const Arguments options = has_options ? args.subspan(kFirstOption) : Arguments();
  const auto found = std::ranges::find_if(options, is_condition);
  return found == options.end() ? base::ByteView() : *found;
}

std::string_view why_not_served(const CommandSpec& spec) {
  if (spec.id == CommandId::flushdb || spec.id == CommandId::flushall) {
    return "drop the keyspace and create it again";
  }
  if (spec.id == CommandId::ostraka_range || spec.id == CommandId::ostraka_delrange) {
    return "its keys are stored in the order of their hashes; use SCAN";
  }
  if (spec.id == CommandId::wait) {
    return "OSTRAKA.CONSISTENCY says how many copies a write waits for";
  }
  return "it has strings, counters and expiry, one key at a time, and nothing that needs agreement";
}

}  // namespace

std::string leaderless_error(const ServerContext& server, const ClientState& client,
                             const CommandSpec& spec, Arguments args) {
  // MULTI is accepted; otherwise the following commands would run individually. OSTRAKA.COMMIT ends
  // a transaction whose BEGIN was rejected.
  const bool is_beside_keys = spec.scope == Scope::local || spec.id == CommandId::ostraka_commit;
  if (is_beside_keys && spec.id != CommandId::ostraka_begin && spec.id != CommandId::wait) {
    return {};
  }
  if (client.transaction.active || spec.id == CommandId::ostraka_begin) {
    return std::string(kNoLeaderlessTransaction);
  }
  if (std::ranges::find(kServedWithoutLeader, spec.id) == kServedWithoutLeader.end()) {
    return fmt::format("ERR '{}' is refused in a leaderless keyspace: {}", spec.name,
                       why_not_served(spec));
  }
  if (const base::ByteView condition = condition_in(spec, args); !condition.empty()) {
    return fmt::format("ERR '{}' with {} is refused in a leaderless keyspace: it needs agreement",
                       spec.name, condition);
  }
  if (client.has_session() &&
      (spec.id == CommandId::scan || spec.id == CommandId::keys || spec.id == CommandId::dbsize)) {
    return fmt::format(
        "ERR '{}' reads one copy of a leaderless keyspace, which may lack what the session has "
        "seen: OSTRAKA.SESSION END, or use another connection",
        spec.name);
  }
  if (client.tracking != nullptr) {
    return "ERR CLIENT TRACKING does not work in a leaderless keyspace: no node sees every write";
  }
  return missing_database(server, client.database);
}

void answer_consistency(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  router::ConsistencyLevel& replicas = context.client.consistency.replicas;
  if (args.size() == 1) {
    reply.bulk(kConsistencyLevelNames.at(static_cast<std::size_t>(replicas)));
    return;
  }
  const auto* const named = std::ranges::find_if(
      kConsistencyLevelNames,
      [args](std::string_view name) { return equals_ignoring_case(args[1], name); });
  if (args.size() > 2) {
    reply.error(wrong_arity("ostraka.consistency"));
  } else if (named == kConsistencyLevelNames.end()) {
    reply.error("ERR OSTRAKA.CONSISTENCY takes default, one, quorum, all or local-quorum");
  } else {
    replicas = static_cast<router::ConsistencyLevel>(named - kConsistencyLevelNames.begin());
    reply.simple("OK");
  }
}

}  // namespace ostraka::gateway::resp
