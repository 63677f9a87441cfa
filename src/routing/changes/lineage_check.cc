#include "routing/changes/lineage_check.h"

#include "base/assert.h"
#include "codec/changes/shard_lineage.h"
#include "routing/changes/internal/requests.h"

#include <utility>

namespace ostraka::changes {

LineageCheck::LineageCheck(port::Executor& executor, Shards& shards, std::vector<Cursor> cursors,
                           port::Closure on_verdict)
    : requests_(std::make_unique<Requests>(executor, shards)),
      cursors_(std::move(cursors)),
      on_verdict_(std::move(on_verdict)) {
  OSTRAKA_ASSERT(!cursors_.empty(), "there is something to check");
  ask();
}

LineageCheck::~LineageCheck() = default;

std::optional<Holdup> LineageCheck::holdup() const { return requests_->holdup(); }

void LineageCheck::ask() {
  const codec::ReadLineageStep step{.keyspace = cursors_.back().keyspaces.at(keyspace_),
                                    .position = position_};
  requests_->send(step.encode(), [this](const base::Result<std::string>& results) {
    verdict_ =
        results.has_value() ? judge(*results) : base::Status(std::unexpected(results.error()));
    verdict_.has_value() ? std::exchange(on_verdict_, nullptr)() : ask();
  });
}

std::optional<base::Status> LineageCheck::judge(base::ByteView results) {
  const std::optional<codec::LineageReply> shard = codec::read_lineage_reply(results);
  if (!shard.has_value() || (!shard->upper.empty() && shard->upper <= position_)) {
    return base::fail(base::ErrorCode::malformed, "the lineage of a shard");
  }
  const Cursor& cursor = cursors_.back();
  // The start of the log is the only cursor that no clock has shown.
  if (cursor.timestamp == shard->complete_after ||
      codec::ancestry_at(shard->lineage, cursor.timestamp) != model::Ancestry::diverged) {
    cursors_.pop_back();
    keyspace_ = 0;
    position_.clear();
    return cursors_.empty() ? std::optional(base::Status()) : std::nullopt;
  }
  position_ = shard->upper;
  keyspace_ += position_.empty() ? 1U : 0U;
  if (keyspace_ == cursor.keyspaces.size()) {
    return base::fail(base::ErrorCode::history_diverged);
  }
  return std::nullopt;
}

}  // namespace ostraka::changes
