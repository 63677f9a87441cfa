#include "cluster/standby/source/position_check.h"

#include "cluster/link/versioned_key.h"
#include "cluster/standby/parts.h"
#include "codec/changes/shard_lineage.h"
#include "model/cluster_version.h"
#include "port/task/wait.h"
#include "routing/changes/lineage_check.h"
#include "routing/changes/routed_shards.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr base::ByteView kCheckedKey = "checked";
constexpr base::Duration kCheckRequestDeadline = base::Duration::seconds(2);
constexpr base::Duration kBlockerRefreshInterval = base::Duration::milliseconds(100);

using LineageCursor = changes::LineageCheck::Cursor;

std::vector<LineageCursor> untrusted_cursors(const changes::KeyspaceStarts& copies,
                                             codec::Timestamp position,
                                             codec::Timestamp trusted_until) {
  std::vector<LineageCursor> cursors;
  for (const auto& [keyspace, copied_at] : copies) {
    const codec::Timestamp seen = std::max(position, copied_at);
    if (const auto same = std::ranges::find(cursors, seen, &LineageCursor::timestamp);
        same != cursors.end()) {
      same->keyspaces.push_back(keyspace);
    } else if (seen > trusted_until) {
      cursors.push_back({.timestamp = seen, .keyspaces = {keyspace}});
    }
  }
  return cursors;
}

port::Task<base::Status> check_lineage(router::ClusterRouter* router,
                                       std::vector<LineageCursor> cursors, std::string* blocker) {
  port::Executor& executor = co_await port::ThisExecutor();
  changes::RoutedShards shards(executor, *router, [] { return model::kClusterVersionStandby; });
  port::Condition decided;
  // NOLINTNEXTLINE(misc-const-correctness): its own callbacks change it
  changes::LineageCheck check(executor, shards, std::move(cursors),
                              [&decided] { decided.notify_all(); });
  while (!check.verdict().has_value()) {
    const auto shard = check.holdup();
    *blocker = shard.has_value() ? shard->to_string() : std::string();
    co_await decided.wait(executor.now() + kBlockerRefreshInterval);
  }
  blocker->clear();
  co_return *check.verdict();
}

port::Task<base::Status> trust_until_present_timeline(router::ShardClient client,
                                                      codec::Timestamp trusted_until) {
  port::Executor& executor = co_await port::ThisExecutor();
  // With a write, because a new leader's timeline begins only at its first entry.
  codec::CommandBuilder command;
  command.add(codec::CloseTimestampStep{.keyspace = address_of_part(kMetaPart)}.encode());
  command.add(codec::ReadLineageStep{.keyspace = address_of_part(kMetaPart)}.encode());
  OSTRAKA_CO_ASSIGN(
      const std::string results,
      co_await client.call(std::move(command), executor.now() + kCheckRequestDeadline));
  base::ByteView rest = results;
  static_cast<void>(codec::take_value(rest));
  const codec::LineageReply meta = codec::read_lineage_reply(rest).value_or(codec::LineageReply());
  const auto start = static_cast<codec::Timestamp>(meta.lineage.present().timeline.value());
  if (start > trusted_until) {
    std::string value;
    base::Writer(value).i64(start);
    const codec::Operation set{.code = codec::OpCode::set,
                               .keyspace = model::kStandbyKeyspace,
                               .key = kCheckedKey,
                               .value = value};
    OSTRAKA_CO_TRY(co_await client.call(set, executor.now() + kCheckRequestDeadline));
  }
  co_return {};
}

}  // namespace

port::Task<base::Status> check_position(router::ClusterRouter* router,
                                        changes::KeyspaceStarts copies, codec::Timestamp position,
                                        std::string* blocker) {
  port::Executor& executor = co_await port::ThisExecutor();
  const router::ShardClient client(*router);
  const base::Result<std::string> results = co_await client.call(
      link::versioned_read(kCheckedKey), executor.now() + kCheckRequestDeadline);
  OSTRAKA_CO_ASSIGN(const link::VersionedValue stored, link::versioned_value_of(results));
  const codec::Timestamp trusted_until =
      stored.value.empty() ? 0 : base::Reader(stored.value).i64();
  if (auto cursors = untrusted_cursors(copies, position, trusted_until); !cursors.empty()) {
    OSTRAKA_CO_TRY(co_await check_lineage(router, std::move(cursors), blocker));
  }
  // A failure is ignored: a primary with a full disk must still serve its standby.
  static_cast<void>(co_await trust_until_present_timeline(client, trusted_until));
  co_return {};
}

}  // namespace ostraka::standby
