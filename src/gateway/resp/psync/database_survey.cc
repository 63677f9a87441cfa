#include "gateway/resp/psync/database_survey.h"

#include "codec/changes/change_log.h"
#include "codec/command/result_value.h"
#include "gateway/resp/psync/replica_selection.h"
#include "gateway/resp/server_info.h"
#include "model/shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

namespace ostraka::gateway::resp {
namespace {

constexpr std::int64_t kSurveyedKeysPerCall = 1'000;
constexpr std::size_t kQuotedNameBytesMax = 64;
constexpr std::string_view kHowToSelect = "select with masteruser USER/replicate=NAME";

std::unexpected<base::Error> refuse_replica(std::string reason) {
  return base::fail(base::ErrorCode::unsupported, std::move(reason));
}

std::unexpected<base::Error> bad_survey_reply(base::ByteView results) {
  return std::unexpected(codec::change_log_error_of(results).value_or(
      base::Error{base::ErrorCode::malformed, "the reply of a shard"}));
}

// Redis has 16 databases by default, and exits if its copy has a higher number.
std::uint32_t default_target(const changes::Keyspace& keyspace) {
  return keyspace.database < kDatabases ? keyspace.database : 0;
}

}  // namespace

base::Status DatabaseSurvey::start(codec::CommandBuilder& call) {
  if (!router_.knows_databases()) {
    return base::fail(base::ErrorCode::stale_epoch, "this node does not know the keyspaces yet");
  }
  OSTRAKA_TRY(selection_.empty() ? add_all() : base::Status());
  OSTRAKA_ASSIGN(const std::vector<SelectionEntry> selected, parse_replica_selection(selection_));
  for (const auto& [name, target] : selected) {
    OSTRAKA_TRY(add_selected(name, target));
  }
  return ask_next(call);
}

base::Status DatabaseSurvey::add_selected(std::string_view name,
                                          std::optional<std::uint32_t> target) {
  const base::Result<changes::Keyspace> keyspace = shards_.named(name);
  if (!keyspace.has_value()) {
    return base::fail(
        keyspace.error().code,
        fmt::format("'{}': {}", name.substr(0, kQuotedNameBytesMax), keyspace.error().context));
  }
  if (std::ranges::any_of(candidates_, [&](const FollowedDatabase& other) {
        return other.keyspace.id == keyspace->id;
      })) {
    return refuse_replica(fmt::format("database {} is selected twice", keyspace->database));
  }
  candidates_.push_back(
      {.keyspace = *keyspace, .target = target.value_or(default_target(*keyspace))});
  return {};
}

base::Status DatabaseSurvey::add_all() {
  for (const std::uint32_t number : shards_.databases()) {
    const std::optional<router::Database> database = router_.database(number);
    if (!database.has_value()) {
      return base::fail(base::ErrorCode::stale_epoch, "a keyspace is being created or dropped");
    }
    if (database->is_etcd || database->partition == model::Partition::ring) {
      return refuse_replica(
          fmt::format("database {} cannot have a change stream; {}", number, kHowToSelect));
    }
    OSTRAKA_ASSIGN(const changes::Keyspace keyspace, shards_.keyspace(database->keyspace));
    candidates_.push_back({.keyspace = keyspace, .target = default_target(keyspace)});
  }
  return {};
}

base::Status DatabaseSurvey::resume(base::ByteView results, codec::CommandBuilder& call) {
  return std::exchange(is_counting_, false) ? on_count(results, call) : on_status(results, call);
}

base::Status DatabaseSurvey::on_status(base::ByteView results, codec::CommandBuilder& call) {
  const FollowedDatabase& candidate = candidates_[asked_ - 1];
  const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(results);
  if (!status.has_value()) {
    return bad_survey_reply(results);
  }
  if (status->retention_ms != 0) {
    followed_.push_back(candidate);
    return ask_next(call);
  }
  if (selection_.empty() && !model::is_partitioned(candidate.keyspace.id)) {
    ask_count({}, call);
    return {};
  }
  return refuse_replica(fmt::format(
      "database {} has no change stream: run 'ostraka keyspace alter {} --changes 24h'{}{}",
      candidate.keyspace.database, candidate.keyspace.name, selection_.empty() ? ", or " : "",
      selection_.empty() ? kHowToSelect : ""));
}

void DatabaseSurvey::ask_count(base::ByteView from, codec::CommandBuilder& call) {
  is_counting_ = true;
  call.add({.code = codec::OpCode::count,
            .keyspace = candidates_[asked_ - 1].keyspace.id,
            .number = kSurveyedKeysPerCall,
            .key = from});
}

base::Status DatabaseSurvey::on_count(base::ByteView results, codec::CommandBuilder& call) {
  codec::ResultReader reader(results);
  codec::ResultValue count;
  codec::ResultValue next;
  const bool has_more = reader.take(count) && count.kind == codec::ValueKind::array;
  if ((has_more && !(reader.take(next) && reader.take(count))) ||
      count.kind != codec::ValueKind::integer) {
    return bad_survey_reply(results);
  }
  if (count.integer != 0) {
    return refuse_replica(fmt::format(
        "database {0} has keys but no change stream: run 'ostraka keyspace alter {0} --changes "
        "24h', or {1}",
        candidates_[asked_ - 1].keyspace.database, kHowToSelect));
  }
  if (!has_more) {
    return ask_next(call);
  }
  ask_count(next.bytes, call);
  return {};
}

base::Status DatabaseSurvey::ask_next(codec::CommandBuilder& call) {
  if (asked_ == candidates_.size()) {
    return check_combination();
  }
  call.add(codec::ChangeLogStatusStep{.keyspace = candidates_[asked_++].keyspace.id}.encode());
  return {};
}

base::Status DatabaseSurvey::check_combination() const {
  if (followed_.empty()) {
    return refuse_replica(
        "no database has a change stream: run 'ostraka keyspace alter 0 --changes 24h'");
  }
  std::set<std::uint32_t> targets;
  for (const FollowedDatabase& each : followed_) {
    if (followed_.size() > 1 && model::is_partitioned(each.keyspace.id)) {
      return refuse_replica(fmt::format("database {} is sharded and needs a replica of its own; {}",
                                        each.keyspace.database, kHowToSelect));
    }
    if (!targets.insert(each.target).second) {
      return refuse_replica(
          fmt::format("two databases are selected for the replica's database {}", each.target));
    }
  }
  return {};
}

}  // namespace ostraka::gateway::resp
