// Answers the requests of a part's initial copy (codec/standby/export_changes.h).
#include "cluster/standby/parts.h"
#include "cluster/standby/shards/shard_round.h"
#include "cluster/standby/source/source_job.h"
#include "codec/standby/export_changes.h"
#include "routing/router/callback_client.h"

#include <algorithm>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::ByteView kCopyLeaseOwner = "standby";
constexpr base::Duration kCopyRequestDeadline = base::Duration::seconds(3);
// The standby applies a reply in one transaction, so it ends with the page that reaches a limit.
constexpr std::size_t kCopyPageBytes = std::size_t{128} << 10;
constexpr std::size_t kCopyReplyBytes = std::size_t{2} << 20;
constexpr std::size_t kCopyReplyChanges = 4'096;
constexpr base::Duration kCopyReplyTime = base::Duration::milliseconds(250);

codec::CommandBuilder copy_lease_command(model::KeyspaceId part, codec::Timestamp timestamp,
                                         std::int64_t duration_ms) {
  codec::CommandBuilder command;
  command.add(codec::export_lease(address_of_part(part), kCopyLeaseOwner, timestamp, duration_ms));
  return command;
}

base::Error copy_error_of(base::ByteView results) {
  return codec::mvcc_error_of(results).value_or(
      base::Error{base::ErrorCode::malformed, "a shard's answer about the standby's copy"});
}

base::Result<codec::SnapshotTimestamp> copy_lease_of(const base::Result<std::string>& results) {
  if (!results.has_value()) {
    return std::unexpected(results.error());
  }
  base::ByteView rest = *results;
  OSTRAKA_ASSIGN(const base::ByteView first, codec::take_value(rest));
  const std::optional<codec::SnapshotTimestamp> lease = codec::read_snapshot_timestamp(first);
  if (!lease.has_value()) {
    return std::unexpected(copy_error_of(*results));
  }
  return *lease;
}

const char* why_copy_cannot_begin(const codec::ChangeLogStatus& status) {
  if (status.retention_ms == 0) {
    return "has not started to record changes";
  }
  return status.complete_after >= status.now ? "has not restarted its change log" : "";
}

// The copy's timestamp must not be before the start of a shard's change log. Nor may it be before
// what the standby has applied, because the standby would never pull the changes in between.
class BeginCopyJob final : public SourceJob {
 public:
  BeginCopyJob(const Source::Dependencies& dependencies, const BeginCopyRequest& request,
               OnDone done)
      : executor_(dependencies.executor),
        client_(executor_, dependencies.router),
        part_(request.part),
        done_(std::move(done)),
        round_(executor_, dependencies.router, {part_},
               closing_request(request.after, why_copy_cannot_begin),
               [this](const base::Status& status) {
                 status.has_value()
                     ? choose_timestamp()
                     : std::exchange(done_, nullptr)(std::unexpected(status.error()));
               }) {}

  [[nodiscard]] std::string holdup() const override { return round_.holdup(); }

 private:
  void choose_timestamp() {
    client_.ask(copy_lease_command(part_, 0, kCopyLeaseMs), executor_.now() + kCopyRequestDeadline,
                [this](const base::Result<std::string>& results) {
                  const base::Result<codec::SnapshotTimestamp> lease = copy_lease_of(results);
                  OnDone done = std::move(done_);
                  lease.has_value() ? done(encode_copy_timestamp(lease->timestamp))
                                    : done(std::unexpected(lease.error()));
                });
  }

  port::Executor& executor_;
  router::CallbackClient client_;
  const model::KeyspaceId part_;
  OnDone done_;
  ShardRound round_;
};

class CopyJob final : public SourceJob {
 public:
  CopyJob(const Source::Dependencies& dependencies, CopyRequest request, OnDone done)
      : executor_(dependencies.executor),
        client_(executor_, dependencies.router),
        request_(std::move(request)),
        keyspaces_(keyspaces_of_part(dependencies.router.map().directory(), request_.part)),
        done_(std::move(done)),
        reply_at_(executor_.now() + kCopyReplyTime),
        timer_(executor_.make_timer([this] { begin(); })) {
    timer_->arm(executor_.now());
  }

 private:
  void begin() {
    if (const base::Status parsed = read_cursor(); !parsed.has_value()) {
      finish(parsed);
    } else if (request_.lease == LeaseAction::none) {
      read_page();
    } else {
      const bool renews = request_.lease == LeaseAction::renew;
      client_.ask(copy_lease_command(request_.part, request_.timestamp, renews ? kCopyLeaseMs : 0),
                  executor_.now() + kCopyRequestDeadline,
                  [this, renews](const base::Result<std::string>& results) {
                    // If the versions are gone, the page fails.
                    const base::Result<codec::SnapshotTimestamp> lease = copy_lease_of(results);
                    if (!lease.has_value()) {
                      finish(std::unexpected(lease.error()));
                    } else {
                      renews ? read_page() : finish({});
                    }
                  });
    }
  }

  base::Status read_cursor() {
    if (request_.cursor.empty()) {
      return {};
    }
    base::Reader in(request_.cursor);
    const auto found = std::ranges::find(keyspaces_, model::KeyspaceId(in.u32()));
    position_ = in.bytes();
    cursor_ = in.bytes();
    if (!in.finished() || found == keyspaces_.end()) {
      return base::fail(base::ErrorCode::malformed, "the cursor of the standby's copy");
    }
    keyspaces_.erase(keyspaces_.begin(), found);
    return {};
  }

  void read_page() {
    codec::CommandBuilder command;
    command.add(codec::ExportChangesStep{.keyspace = keyspaces_.front(),
                                         .timestamp = request_.timestamp,
                                         .position = position_,
                                         .cursor = cursor_,
                                         .page_bytes = kCopyPageBytes}
                    .encode());
    client_.ask(std::move(command), executor_.now() + kCopyRequestDeadline,
                [this](const base::Result<std::string>& results) { on_page(results); });
  }

  base::Status add_page(base::ByteView results) {
    const std::optional<codec::ExportPage> page = codec::read_export_page(results);
    if (!page.has_value()) {
      return std::unexpected(copy_error_of(results));
    }
    if (!page->changes.empty()) {
      OSTRAKA_ASSIGN(const std::size_t count,
                     append_to_segments(reply_.segments, keyspaces_.front(), request_.timestamp,
                                        page->changes));
      changes_ += count;
      bytes_ += page->changes.size();
    }
    position_ = page->is_last ? base::ByteView() : page->position;
    cursor_ = page->is_last ? base::ByteView() : page->cursor;
    if (page->is_last) {
      keyspaces_.erase(keyspaces_.begin());
    }
    return {};
  }

  void on_page(const base::Result<std::string>& results) {
    const base::Status added =
        results.has_value() ? add_page(*results) : std::unexpected(results.error());
    if (!added.has_value() || keyspaces_.empty()) {
      finish(added);
    } else if (bytes_ < kCopyReplyBytes && changes_ < kCopyReplyChanges &&
               executor_.now() < reply_at_) {
      read_page();
    } else {
      base::Writer out(reply_.cursor);
      out.u32(keyspaces_.front().value());
      out.bytes(position_);
      out.bytes(cursor_);
      finish({});
    }
  }

  void finish(const base::Status& status) {
    OnDone done = std::move(done_);
    status.has_value() ? done(encode(reply_)) : done(std::unexpected(status.error()));
  }

  port::Executor& executor_;
  router::CallbackClient client_;
  const CopyRequest request_;
  std::vector<model::KeyspaceId> keyspaces_;  // not finished yet; the first is being read
  std::string position_;
  std::string cursor_;
  OnDone done_;
  const base::Instant reply_at_;
  CopyReply reply_;
  std::size_t bytes_ = 0;
  std::size_t changes_ = 0;
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace

std::unique_ptr<SourceJob> start_copy(const Source::Dependencies& dependencies,
                                      const BeginCopyRequest& request, SourceJob::OnDone done) {
  return std::make_unique<BeginCopyJob>(dependencies, request, std::move(done));
}

std::unique_ptr<SourceJob> continue_copy(const Source::Dependencies& dependencies,
                                         CopyRequest request, SourceJob::OnDone done) {
  return std::make_unique<CopyJob>(dependencies, std::move(request), std::move(done));
}

}  // namespace ostraka::standby
