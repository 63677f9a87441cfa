#include "cluster/standby/follow/part_copier.h"

#include "base/assert.h"
#include "cluster/link/call.h"
#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/follow/puller.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/shards/fence_round.h"
#include "cluster/standby/source/messages.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"

#include <optional>
#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kCopyRenewalInterval = base::Duration::milliseconds(kCopyLeaseMs / 10);

class PartCopier {
 public:
  PartCopier(const FollowerDependencies& dependencies, PartProgress part,
             std::function<void(std::size_t)> on_reply)
      : dependencies_(dependencies), part_(std::move(part)), on_reply_(std::move(on_reply)) {}

  port::Task<base::Status> run(std::string* blocker) {
    std::optional<std::string> command;       // to be stored with part_; none: part_ is stored
    if (part_.state == PartState::created) {  // a copy that continues has its fence already
      OSTRAKA_CO_TRY(co_await begin(blocker));
      command.emplace();
    }
    while (part_.state == PartState::copying) {
      const port::Completion<base::Result<CopyReply>> fetched;
      port::TaskGroup prefetch(dependencies_.executor);
      prefetch.spawn(fetch_page(), fetched.callback());
      if (command.has_value()) {
        OSTRAKA_CO_TRY(co_await store_part(*std::exchange(command, std::nullopt)));
      }
      const base::Result<CopyReply> page = co_await fetched;
      if (!page.has_value()) {
        if (page.error().code == base::ErrorCode::past_is_gone) {
          part_ = {.source = part_.source, .local = part_.local};
          static_cast<void>(
              co_await store_part({}));  // if this fails, the next attempt gets here too
        }
        co_return std::unexpected(page.error());
      }
      OSTRAKA_CO_ASSIGN(command, advance_past(*page));
    }
    OSTRAKA_CO_TRY(co_await store_part(*std::move(command)));
    // If this request is lost, the lease expires.
    dependencies_.link.call(page_request(LeaseAction::release),
                            dependencies_.executor.now() + kDataCallDeadline,
                            [](const base::Result<std::string>& /*reply*/) {});
    co_return {};
  }

 private:
  [[nodiscard]] const Progress& progress() const { return dependencies_.store.progress(); }

  port::Task<base::Status> begin(std::string* blocker) {
    const FenceOrder clear{
        .parts = {part_.local}, .mode = codec::StandbyMode::loading, .clears = true};
    OSTRAKA_CO_TRY(
        co_await run_fence_round(&dependencies_.router, &dependencies_.store, clear, blocker));
    renewed_at_ = dependencies_.executor.now();
    const DataRequest request{
        .pair = progress().pair,
        .body = BeginCopyRequest{.part = part_.source, .after = progress().applied}};
    OSTRAKA_CO_ASSIGN(const std::string reply, co_await call_primary(encode(request)));
    OSTRAKA_CO_ASSIGN(part_.copied_at, decode_copy_timestamp(reply));
    if (part_.copied_at < progress().applied) {
      co_return base::fail(base::ErrorCode::too_stale, "the timestamp of the primary's copy");
    }
    part_.state = PartState::copying;
    co_return {};
  }

  port::Task<base::Result<CopyReply>> fetch_page() {
    const base::Instant now = dependencies_.executor.now();
    LeaseAction lease = LeaseAction::none;
    if (!renewed_at_.has_value() || now - *renewed_at_ >= kCopyRenewalInterval) {
      lease = LeaseAction::renew;
      renewed_at_ = now;
    }
    OSTRAKA_CO_ASSIGN(const std::string reply, co_await call_primary(page_request(lease)));
    OSTRAKA_CO_ASSIGN(CopyReply page, decode_copy_reply(reply));
    on_reply_(reply.size());
    co_return page;
  }

  // Returns the command that applies the page.
  base::Result<std::string> advance_past(const CopyReply& page) {
    ChangeBatch batch(dependencies_.router.map());
    for (const Segment& segment : page.segments) {
      if (part_of(segment.keyspace) != part_.source) {
        return base::fail(base::ErrorCode::malformed, "the primary sent keys of another keyspace");
      }
      OSTRAKA_TRY(batch.add(progress(), segment));
      part_.copied_bytes += segment.changes.size();
    }
    part_.copy_cursor = page.cursor;
    part_.state = page.cursor.empty() ? PartState::copied : PartState::copying;
    return batch.take_command();
  }

  port::Task<base::Status> store_part(std::string command) {
    auto update = [part = part_](Progress& record) {
      if (PartProgress* const stored = record.find_part(part.source)) {
        *stored = part;
      }
    };
    return dependencies_.store.write(std::move(update), std::move(command));
  }

  [[nodiscard]] std::string page_request(LeaseAction lease) const {
    return encode(DataRequest{.pair = progress().pair,
                              .body = CopyRequest{.part = part_.source,
                                                  .timestamp = part_.copied_at,
                                                  .cursor = part_.copy_cursor,
                                                  .lease = lease}});
  }

  port::Task<base::Result<std::string>> call_primary(std::string request) const {
    return link::call_link(&dependencies_.link, std::move(request),
                           dependencies_.executor.now() + kDataCallDeadline);
  }

  const FollowerDependencies& dependencies_;
  PartProgress part_;  // may be one page ahead of the progress record
  const std::function<void(std::size_t)> on_reply_;
  std::optional<base::Instant> renewed_at_;
};

}  // namespace

port::Task<base::Status> copy_part(const FollowerDependencies* dependencies, PartProgress part,
                                   std::function<void(std::size_t)> on_reply,
                                   std::string* blocker) {
  OSTRAKA_ASSERT(part.state < PartState::copied, "a finished copy is never cleared or continued");
  PartCopier copier(*dependencies, std::move(part), std::move(on_reply));
  co_return co_await copier.run(blocker);
}

}  // namespace ostraka::standby
