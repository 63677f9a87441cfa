// Answers the requests of a part's initial copy (codec/standby/export_changes.h).
#include "base/assert.h"
#include "cluster/standby/parts.h"
#include "cluster/standby/shards/close_timestamp.h"
#include "cluster/standby/source/handlers.h"
#include "codec/standby/export_changes.h"
#include "routing/router/shard_client.h"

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

port::Task<base::Result<std::string>> call_for_copy(const Source::Dependencies& dependencies,
                                                    const codec::Operation& step) {
  return router::ShardClient(dependencies.router)
      .call(step, dependencies.executor.now() + kCopyRequestDeadline);
}

base::Error copy_error_of(base::ByteView results) {
  return codec::mvcc_error_of(results).value_or(
      base::Error{base::ErrorCode::malformed, "a shard's answer about the standby's copy"});
}

// A `timestamp` of 0 chooses one, and a `duration_ms` of 0 releases the lease.
port::Task<base::Result<codec::Timestamp>> set_copy_lease(const Source::Dependencies* dependencies,
                                                          model::KeyspaceId part,
                                                          codec::Timestamp timestamp,
                                                          std::int64_t duration_ms) {
  const codec::Operation step =
      codec::export_lease(address_of_part(part), kCopyLeaseOwner, timestamp, duration_ms);
  OSTRAKA_CO_ASSIGN(const std::string results, co_await call_for_copy(*dependencies, step));
  base::ByteView rest = results;
  OSTRAKA_CO_ASSIGN(const base::ByteView first, codec::take_value(rest));
  const std::optional<codec::SnapshotTimestamp> lease = codec::read_snapshot_timestamp(first);
  if (!lease.has_value()) {
    co_return std::unexpected(copy_error_of(results));
  }
  co_return lease->timestamp;
}

const char* why_copy_cannot_begin(const codec::ChangeLogStatus& status) {
  if (status.retention_ms == 0) {
    return "has not started to record changes";
  }
  return status.complete_after >= status.now ? "has not restarted its change log" : "";
}

// What remains to be copied of a part.
struct CopyCursor {
  std::vector<model::KeyspaceId> keyspaces;  // the other members refer to the first
  std::string position = {};
  std::string in_shard = {};

  base::Status seek(base::ByteView encoded) {
    if (encoded.empty()) {
      return {};
    }
    base::Reader in(encoded);
    const auto found = std::ranges::find(keyspaces, model::KeyspaceId(in.u32()));
    position = in.bytes();
    in_shard = in.bytes();
    if (!in.finished() || found == keyspaces.end()) {
      return base::fail(base::ErrorCode::malformed, "the cursor of the standby's copy");
    }
    keyspaces.erase(keyspaces.begin(), found);
    return {};
  }

  void advance_past(const codec::ExportPage& page) {
    position = page.is_last ? base::ByteView() : page.position;
    in_shard = page.is_last ? base::ByteView() : page.cursor;
    if (page.is_last) {
      keyspaces.erase(keyspaces.begin());
    }
  }

  // Empty at the end of the part.
  [[nodiscard]] std::string encode() const {
    std::string encoded;
    if (!keyspaces.empty()) {
      base::Writer out(encoded);
      out.u32(keyspaces.front().value());
      out.bytes(position);
      out.bytes(in_shard);
    }
    return encoded;
  }
};

// A copy stays in the keyspace that served the part at its timestamp. Its lease keeps that keyspace
// from being released after a migration.
port::Task<base::Result<model::KeyspaceId>> copied_keyspace(
    const Source::Dependencies* dependencies, const CopyRequest* request) {
  if (!model::is_partitioned(request->part)) {
    co_return request->part;
  }
  if (!request->cursor.empty()) {
    const model::KeyspaceId begun(base::Reader(request->cursor).u32());
    const model::KeyspaceRecord* const record = dependencies->router.map().keyspace(begun);
    if (record != nullptr && lineage_of(*record) == request->part) {
      co_return begun;
    }
  }
  // This node's directory may lack the migration.
  OSTRAKA_CO_ASSIGN(const cluster::ReadDirectory now, co_await dependencies->directory.read());
  for (const model::KeyspaceRecord& record : now.directory.keyspaces) {
    if (lineage_of(record) == request->part &&
        (!is_hidden(record) || request->timestamp <= record.succession.closed_at)) {
      co_return record.id;
    }
  }
  co_return base::fail(base::ErrorCode::not_found, "the primary has dropped the keyspace");
}

// Reads at least one page.
port::Task<base::Result<CopyReply>> read_copy_pages(const Source::Dependencies* dependencies,
                                                    model::KeyspaceId part,
                                                    codec::Timestamp timestamp, CopyCursor cursor,
                                                    base::Instant reply_at) {
  OSTRAKA_ASSERT(!cursor.keyspaces.empty(), "a part has at least one keyspace");
  CopyReply reply;
  std::size_t bytes = 0;
  std::size_t changes = 0;
  while (true) {
    const codec::ExportChangesStep step{.keyspace = cursor.keyspaces.front(),
                                        .timestamp = timestamp,
                                        .position = cursor.position,
                                        .cursor = cursor.in_shard,
                                        .page_bytes = kCopyPageBytes};
    OSTRAKA_CO_ASSIGN(const std::string results,
                      co_await call_for_copy(*dependencies, step.encode()));
    const std::optional<codec::ExportPage> page = codec::read_export_page(results);
    if (!page.has_value()) {
      co_return std::unexpected(copy_error_of(results));
    }
    if (!page->changes.empty()) {
      OSTRAKA_CO_ASSIGN(
          const std::size_t count,
          append_to_segments(reply.segments, model::is_partitioned(part) ? part : step.keyspace,
                             timestamp, page->changes));
      changes += count;
      bytes += page->changes.size();
    }
    cursor.advance_past(*page);
    if (cursor.keyspaces.empty() || bytes >= kCopyReplyBytes || changes >= kCopyReplyChanges ||
        dependencies->executor.now() >= reply_at) {
      reply.cursor = cursor.encode();
      co_return reply;
    }
  }
}

}  // namespace

// The copy's timestamp must not be before the start of a shard's change log. Nor may it be before
// what the standby has applied, because the standby would never pull the changes in between.
port::Task<base::Result<std::string>> begin_copy(const Source::Dependencies* dependencies,
                                                 BeginCopyRequest request, std::string* blocker) {
  request.part = part_with_lineage(dependencies->router.map().directory(), request.part);
  router::Broadcast closing =
      closing_broadcast({request.part}, request.after, why_copy_cannot_begin);
  closing.on_repeat = [blocker](std::string reason) { *blocker = std::move(reason); };
  OSTRAKA_CO_TRY(co_await router::ShardClient(dependencies->router).call_all(std::move(closing)));
  OSTRAKA_CO_ASSIGN(const codec::Timestamp timestamp,
                    co_await set_copy_lease(dependencies, request.part, 0, kCopyLeaseMs));
  co_return encode_copy_timestamp(timestamp);
}

port::Task<base::Result<std::string>> continue_copy(const Source::Dependencies* dependencies,
                                                    CopyRequest request) {
  const base::Instant reply_at = dependencies->executor.now() + kCopyReplyTime;
  OSTRAKA_CO_ASSIGN(const model::KeyspaceId holder,
                    co_await copied_keyspace(dependencies, &request));
  CopyCursor cursor{.keyspaces = keyspaces_of_part(dependencies->router.map().directory(), holder)};
  if (const base::Status found = cursor.seek(request.cursor); !found.has_value()) {
    co_return holder == request.part ? std::unexpected(found.error())
                                     : base::fail(base::ErrorCode::past_is_gone);
  }
  if (request.lease == LeaseAction::release) {
    OSTRAKA_CO_TRY(co_await set_copy_lease(dependencies, holder, request.timestamp, 0));
    co_return encode(CopyReply());
  }
  if (request.lease == LeaseAction::renew) {
    // If the versions are gone, the page fails.
    OSTRAKA_CO_TRY(co_await set_copy_lease(dependencies, holder, request.timestamp, kCopyLeaseMs));
  }
  OSTRAKA_CO_ASSIGN(const CopyReply reply,
                    co_await read_copy_pages(dependencies, request.part, request.timestamp,
                                             std::move(cursor), reply_at));
  co_return encode(reply);
}

}  // namespace ostraka::standby
