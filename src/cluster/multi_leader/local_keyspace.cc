#include "cluster/multi_leader/local_keyspace.h"

#include "routing/router/shard_client.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace ostraka::multi_leader {
namespace {

// Long enough for the largest batch of cells, which would otherwise be repeated forever.
constexpr base::Duration kLocalCommandLimit = base::Duration::seconds(10);

base::Status check_accepted(base::ByteView results) {
  if (const std::optional<codec::ResultValue> failure = codec::sole_failure(results)) {
    return base::fail(base::ErrorCode::unsupported, "a shard has refused the command (failure " +
                                                        std::to_string(failure->integer) + ")");
  }
  return {};
}

base::Result<codec::CellPage> cell_page_of(base::ByteView results) {
  if (std::optional<codec::CellPage> page = codec::read_cell_page(results)) {
    return *std::move(page);
  }
  return base::fail(base::ErrorCode::malformed, "a shard's page of cells");
}

}  // namespace

codec::Timestamp LocalKeyspace::log_time() const {
  return router_.log_time_now().as_milliseconds() * codec::kTimestampsPerMs;
}

port::Task<base::Result<std::string>> LocalKeyspace::call(codec::CommandBuilder command) const {
  const base::Instant deadline = executor_.now() + kLocalCommandLimit;
  OSTRAKA_CO_ASSIGN(std::string results,
                    co_await router::ShardClient(router_).call(std::move(command), deadline));
  OSTRAKA_CO_TRY(check_accepted(results));
  co_return results;
}

port::Task<base::Result<codec::CellPage>> LocalKeyspace::scan(std::string position,
                                                              codec::ScanCellsStep step) const {
  step.keyspace = id_;
  step.position = position;
  codec::CommandBuilder command;
  command.add(step.encode());
  OSTRAKA_CO_ASSIGN(const std::string results, co_await call(std::move(command)));
  co_return cell_page_of(results);
}

port::Task<base::Result<codec::CellPage>> LocalKeyspace::read_status() const {
  codec::CellPage sum{.resolved = std::numeric_limits<codec::Timestamp>::max()};
  const auto status_step = [](model::KeyspaceId keyspace, base::ByteView position) {
    return codec::ScanCellsStep{.keyspace = keyspace, .position = position}.encode();
  };
  const auto add_to_sum = [&sum](model::KeyspaceId /*keyspace*/,
                                 base::ByteView results) -> base::Result<router::ShardReply> {
    OSTRAKA_TRY(check_accepted(results));
    OSTRAKA_ASSIGN(const codec::CellPage page, cell_page_of(results));
    sum.now = std::max(sum.now, page.now);
    sum.resolved = std::min(sum.resolved, page.resolved);
    sum.complete_after = std::max(sum.complete_after, page.complete_after);
    sum.latest_change = std::max(sum.latest_change, page.latest_change);
    sum.intact_since = std::max(sum.intact_since, page.intact_since);
    return router::ShardReply{.upper = page.next};
  };
  const router::Broadcast request{.keyspaces = {id_},
                                  .encode = status_step,
                                  .read = add_to_sum,
                                  .call_timeout = kLocalCommandLimit,
                                  .retries_errors = false};
  // A client with a shard map would skip a dropped keyspace, and leave the sum incomplete.
  OSTRAKA_CO_TRY(co_await router::ShardClient(router_).call_all(request));
  co_return sum;
}

}  // namespace ostraka::multi_leader
