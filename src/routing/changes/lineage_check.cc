#include "routing/changes/lineage_check.h"

#include "base/assert.h"
#include "codec/changes/shard_lineage.h"
#include "port/task/wait.h"
#include "routing/changes/internal/requests.h"

#include <string>
#include <utility>

namespace ostraka::changes {
namespace {

port::Task<base::Result<bool>> is_in_lineage(Requests* requests, model::KeyspaceId keyspace,
                                             codec::Timestamp timestamp) {
  std::string position;
  do {
    const codec::ReadLineageStep step{.keyspace = keyspace, .position = position};
    OSTRAKA_CO_ASSIGN(const std::string results, co_await requests->call(step.encode()));
    const std::optional<codec::LineageReply> shard = codec::read_lineage_reply(results);
    if (!shard.has_value() || (!shard->upper.empty() && shard->upper <= position)) {
      co_return base::fail(base::ErrorCode::malformed, "the lineage of a shard");
    }
    // The start of the log is the only cursor that no clock has shown.
    if (timestamp == shard->complete_after ||
        codec::ancestry_at(shard->lineage, timestamp) != model::Ancestry::diverged) {
      co_return true;
    }
    position = shard->upper;
  } while (!position.empty());
  co_return false;
}

port::Task<base::Status> find_in_lineages(Requests* requests, LineageCheck::Cursor cursor) {
  OSTRAKA_ASSERT(!cursor.keyspaces.empty(), "a cursor is refused only after shards were asked");
  for (auto next = cursor.keyspaces.begin(); next != cursor.keyspaces.end();) {
    const base::Result<bool> is_found =
        co_await is_in_lineage(requests, holder_of(requests->shards(), *next), cursor.timestamp);
    if (!is_found.has_value() && is_found.error().code == base::ErrorCode::database_moves) {
      continue;
    }
    OSTRAKA_CO_TRY(is_found);
    if (*is_found) {
      co_return {};
    }
    ++next;
  }
  co_return base::fail(base::ErrorCode::history_diverged);
}

port::Task<base::Status> find_all_in_lineages(Requests* requests,
                                              std::vector<LineageCheck::Cursor> cursors) {
  for (; !cursors.empty(); cursors.pop_back()) {
    OSTRAKA_CO_TRY(co_await find_in_lineages(requests, cursors.back()));
  }
  co_return {};
}

}  // namespace

LineageCheck::LineageCheck(port::Executor& executor, Shards& shards, std::vector<Cursor> cursors,
                           port::Closure on_verdict)
    : requests_(std::make_unique<Requests>(executor, shards)), tasks_(executor) {
  OSTRAKA_ASSERT(!cursors.empty(), "there is something to check");
  tasks_.spawn(find_all_in_lineages(requests_.get(), std::move(cursors)),
               [this, then = std::move(on_verdict)](const base::Status& verdict) mutable {
                 verdict_ = verdict;
                 then();
               });
}

LineageCheck::~LineageCheck() = default;

std::optional<Holdup> LineageCheck::holdup() const { return requests_->holdup(); }

port::Task<base::Status> check_lineage(Shards* shards, LineageCheck::Cursor cursor) {
  Requests requests(co_await port::ThisExecutor(), *shards);
  co_return co_await find_in_lineages(&requests, std::move(cursor));
}

}  // namespace ostraka::changes
