#include "cluster/standby/follow/part_copier.h"

#include "cluster/standby/follow/change_batch.h"
#include "cluster/standby/parts.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kCopyRenewalInterval = base::Duration::milliseconds(kCopyLeaseMs / 10);

}  // namespace

PartCopier::PartCopier(const FollowerDependencies& dependencies, const PartProgress& part,
                       std::function<void(std::size_t)> on_reply, OnDone done)
    : FollowerTask(dependencies, std::move(done)), part_(part), on_reply_(std::move(on_reply)) {}

// A copy that continues has its fence already.
void PartCopier::start() {
  if (part_.state == PartState::copying) {
    request_page();
    return;
  }
  fence({.parts = {part_.local}, .mode = codec::StandbyMode::loading, .clears = true},
        [this](const FenceOutcome& /*outcome*/) { begin(); });
}

void PartCopier::begin() {
  const base::Instant now = dependencies().executor.now();
  const BeginCopyRequest request{.part = part_.source, .after = progress().applied};
  dependencies().link.call(
      encode(DataRequest{.pair = progress().pair, .body = request}), now + kDataCallDeadline,
      while_running([this, now](const base::Result<std::string>& reply) {
        const base::Result<codec::Timestamp> timestamp =
            reply.has_value() ? decode_copy_timestamp(*reply) : std::unexpected(reply.error());
        if (!timestamp.has_value()) {
          finish(std::unexpected(timestamp.error()));
        } else if (*timestamp < progress().applied) {
          finish(base::fail(base::ErrorCode::too_stale, "the timestamp of the primary's copy"));
        } else {
          renewed_at_ = now;
          part_.state = PartState::copying;
          part_.copied_at = *timestamp;
          store_part({}, [this] { apply_page(); });
          request_page();
        }
      }));
}

std::string PartCopier::page_request(LeaseAction lease) const {
  return encode(DataRequest{.pair = progress().pair,
                            .body = CopyRequest{.part = part_.source,
                                                .timestamp = part_.copied_at,
                                                .cursor = part_.copy_cursor,
                                                .lease = lease}});
}

void PartCopier::request_page() {
  const base::Instant now = dependencies().executor.now();
  const bool renews = !renewed_at_.has_value() || now - *renewed_at_ >= kCopyRenewalInterval;
  if (renews) {
    renewed_at_ = now;
  }
  dependencies().link.call(
      page_request(renews ? LeaseAction::renew : LeaseAction::none), now + kDataCallDeadline,
      while_running([this](const base::Result<std::string>& reply) { on_page(reply); }));
}

void PartCopier::on_page(const base::Result<std::string>& encoded) {
  base::Result<CopyReply> page =
      encoded.has_value() ? decode_copy_reply(*encoded) : std::unexpected(encoded.error());
  if (page.has_value()) {
    on_reply_(encoded->size());
    page_ = *std::move(page);
    apply_page();
    return;
  }
  if (page.error().code == base::ErrorCode::past_is_gone) {
    part_ = {.source = part_.source, .local = part_.local};
    store_part({}, nullptr);
  }
  finish(std::unexpected(page.error()));
}

base::Result<std::string> PartCopier::command_of(const CopyReply& page) {
  ChangeBatch batch(dependencies().router.map());
  for (const Segment& segment : page.segments) {
    if (part_of(segment.keyspace) != part_.source) {
      return base::fail(base::ErrorCode::malformed, "the primary sent keys of another keyspace");
    }
    OSTRAKA_TRY(batch.add(progress(), segment));
    part_.copied_bytes += segment.changes.size();
  }
  return batch.take_command();
}

void PartCopier::apply_page() {
  if (is_writing() || !page_.has_value()) {
    return;
  }
  const CopyReply page = *std::exchange(page_, std::nullopt);
  base::Result<std::string> command = command_of(page);
  if (!command.has_value()) {
    finish(std::unexpected(command.error()));
    return;
  }
  part_.copy_cursor = page.cursor;
  if (!page.cursor.empty()) {
    store_part(*std::move(command), [this] { apply_page(); });
    request_page();
    return;
  }
  part_.state = PartState::copied;
  store_part(*std::move(command), [this] {
    // If this request is lost, the lease expires.
    dependencies().link.call(page_request(LeaseAction::release),
                             dependencies().executor.now() + kDataCallDeadline,
                             [](const base::Result<std::string>& /*reply*/) {});
    finish({});
  });
}

void PartCopier::store_part(std::string command, Then then) {
  write(
      [part = part_](Progress& record) {
        if (PartProgress* const stored = record.find_part(part.source)) {
          *stored = part;
        }
      },
      std::move(command), std::move(then));
}

}  // namespace ostraka::standby
