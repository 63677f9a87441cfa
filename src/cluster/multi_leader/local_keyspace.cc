#include "cluster/multi_leader/local_keyspace.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace ostraka::multi_leader {
namespace {

// Long enough for the largest batch of cells, which would otherwise be repeated forever.
constexpr base::Duration kLocalCommandLimit = base::Duration::seconds(10);

}  // namespace

codec::Timestamp LocalKeyspace::log_time() const {
  return router_.log_time_now().as_milliseconds() * codec::kTimestampsPerMs;
}

void LocalKeyspace::ask(codec::CommandBuilder command,
                        router::CallbackClient::OnResults on_results) {
  client_.ask(std::move(command), executor_.now() + kLocalCommandLimit,
              [alive = std::weak_ptr(alive_),
               then = std::move(on_results)](const base::Result<std::string>& results) mutable {
                if (alive.expired()) {
                  return;
                }
                const std::optional<codec::ResultValue> failure =
                    results.has_value() ? codec::sole_failure(*results) : std::nullopt;
                if (failure.has_value()) {
                  then(base::fail(base::ErrorCode::unsupported,
                                  "a shard has refused the command (failure " +
                                      std::to_string(failure->integer) + ")"));
                } else {
                  then(results);
                }
              });
}

void LocalKeyspace::scan(codec::ScanCellsStep step, OnPage on_page) {
  step.keyspace = id_;
  codec::CommandBuilder command;
  command.add(step.encode());
  ask(std::move(command),
      [then = std::move(on_page)](const base::Result<std::string>& results) mutable {
        if (!results.has_value()) {
          then(std::unexpected(results.error()));
        } else if (std::optional<codec::CellPage> page = codec::read_cell_page(*results)) {
          then(*std::move(page));
        } else {
          then(base::fail(base::ErrorCode::malformed, "a shard's page of cells"));
        }
      });
}

void LocalKeyspace::survey(OnPage on_status) {
  survey_from({.resolved = std::numeric_limits<codec::Timestamp>::max()}, std::move(on_status));
}

void LocalKeyspace::survey_from(codec::CellPage sum, OnPage on_status) {
  const std::string position = sum.next;
  scan({.position = position}, [this, sum = std::move(sum), then = std::move(on_status)](
                                   base::Result<codec::CellPage> page) mutable {
    if (!page.has_value()) {
      then(std::move(page));
      return;
    }
    sum.next = std::move(page->next);
    sum.now = std::max(sum.now, page->now);
    sum.resolved = std::min(sum.resolved, page->resolved);
    sum.complete_after = std::max(sum.complete_after, page->complete_after);
    sum.latest_change = std::max(sum.latest_change, page->latest_change);
    sum.intact_since = std::max(sum.intact_since, page->intact_since);
    if (sum.next.empty()) {
      then(std::move(sum));
    } else {
      survey_from(std::move(sum), std::move(then));
    }
  });
}

}  // namespace ostraka::multi_leader
