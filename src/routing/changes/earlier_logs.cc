#include "routing/changes/earlier_logs.h"

#include "codec/changes/change_log.h"
#include "port/task/wait.h"
#include "routing/changes/internal/requests.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::changes {
namespace {

port::Task<base::Result<std::optional<EarlierLog>>> survey_log(Requests* requests,
                                                               model::KeyspaceId keyspace) {
  EarlierLog log{.keyspace = keyspace};
  std::string position;
  do {
    const base::Result<std::string> results = co_await requests->call(
        codec::ChangeLogStatusStep{.keyspace = keyspace, .position = position, .passes_fence = true}
            .encode());
    if (!results.has_value() && results.error().code == base::ErrorCode::database_moves) {
      co_return std::nullopt;
    }
    OSTRAKA_CO_TRY(results);
    const std::optional<codec::ChangeLogStatus> status = codec::read_change_log_status(*results);
    if (!status.has_value() || (!status->upper.empty() && status->upper <= position)) {
      co_return base::fail(base::ErrorCode::malformed, "the status of a shard's change log");
    }
    if (status->retention_ms == 0) {
      co_return std::nullopt;
    }
    log.complete_after = std::max(log.complete_after, status->complete_after);
    log.end = std::max({log.end, status->latest_change, status->complete_after});
    position = status->upper;
  } while (!position.empty());
  co_return log;
}

}  // namespace

port::Task<base::Result<std::vector<EarlierLog>>> survey_earlier_logs(
    Shards* shards, std::vector<model::KeyspaceId> predecessors) {
  Requests requests(co_await port::ThisExecutor(), *shards);
  co_return co_await survey_earlier_logs(&requests, std::move(predecessors));
}

port::Task<base::Result<std::vector<EarlierLog>>> survey_earlier_logs(
    Requests* requests, std::vector<model::KeyspaceId> predecessors) {
  std::vector<EarlierLog> logs;
  for (const model::KeyspaceId keyspace : predecessors) {
    OSTRAKA_CO_ASSIGN(const std::optional<EarlierLog> log, co_await survey_log(requests, keyspace));
    if (log.has_value()) {
      logs.push_back(*log);
    }
  }
  co_return logs;
}

std::vector<EarlierLog> logs_leading_to(codec::Timestamp start,
                                        const std::vector<EarlierLog>& logs) {
  std::vector<EarlierLog> connected;
  while (true) {
    const auto found = std::ranges::find_if(logs, [start](const EarlierLog& log) {
      return log.end == start && log.complete_after < start;
    });
    if (found == logs.end()) {
      return connected;
    }
    connected.push_back(*found);
    start = found->complete_after;
  }
}

}  // namespace ostraka::changes
