#include "cluster/standby/source/position_check.h"

#include "cluster/standby/parts.h"
#include "cluster/standby/versioned_key.h"
#include "codec/changes/shard_lineage.h"
#include "model/cluster_version.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::standby {
namespace {

constexpr base::ByteView kCheckedKey = "checked";

}  // namespace

PositionCheck::PositionCheck(port::Executor& executor, router::ClusterRouter& router,
                             changes::KeyspaceStarts copies, codec::Timestamp position,
                             port::Closure on_verdict)
    : executor_(executor),
      shards_(executor, router, [] { return model::kClusterVersionStandby; }),
      on_verdict_(std::move(on_verdict)) {
  shards_.ask(versioned_read(kCheckedKey),
              [this, all = std::move(copies), position](const base::Result<std::string>& results) {
                const base::Result<VersionedValue> stored = versioned_value_of(results);
                if (!stored.has_value()) {
                  finish(std::unexpected(stored.error()));
                  return;
                }
                trusted_until_ = stored->value.empty() ? 0 : base::Reader(stored->value).i64();
                check(all, position);
              });
}

std::string PositionCheck::holdup() const {
  const auto shard = lineage_ == nullptr ? std::nullopt : lineage_->holdup();
  return shard.has_value() ? shard->to_string() : std::string();
}

void PositionCheck::check(const changes::KeyspaceStarts& copies, codec::Timestamp position) {
  using Cursor = changes::LineageCheck::Cursor;
  std::vector<Cursor> cursors;
  for (const auto& [keyspace, copied_at] : copies) {
    const codec::Timestamp seen = std::max(position, copied_at);
    if (const auto same = std::ranges::find(cursors, seen, &Cursor::timestamp);
        same != cursors.end()) {
      same->keyspaces.push_back(keyspace);
    } else if (seen > trusted_until_) {
      cursors.push_back({.timestamp = seen, .keyspaces = {keyspace}});
    }
  }
  if (cursors.empty()) {
    read_timeline();
    return;
  }
  lineage_ =
      std::make_unique<changes::LineageCheck>(executor_, shards_, std::move(cursors), [this] {
        lineage_->verdict()->has_value() ? read_timeline() : finish(*lineage_->verdict());
      });
}

// With a write, because a new leader's timeline begins only at its first entry. From here on a
// failure is ignored: a primary with a full disk must still serve its standby.
void PositionCheck::read_timeline() {
  codec::CommandBuilder command;
  command.add(codec::CloseTimestampStep{.keyspace = address_of_part(kMetaPart)}.encode());
  command.add(codec::ReadLineageStep{.keyspace = address_of_part(kMetaPart)}.encode());
  shards_.ask(std::move(command), [this](const base::Result<std::string>& results) {
    base::ByteView rest = results.has_value() ? *results : base::ByteView();
    static_cast<void>(codec::take_value(rest));
    const codec::LineageReply meta =
        codec::read_lineage_reply(rest).value_or(codec::LineageReply());
    const auto start = static_cast<codec::Timestamp>(meta.lineage.present().timeline.value());
    start > trusted_until_ ? trust_until(start) : finish({});
  });
}

void PositionCheck::trust_until(codec::Timestamp timestamp) {
  std::string value;
  base::Writer(value).i64(timestamp);
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::set,
               .keyspace = model::kStandbyKeyspace,
               .key = kCheckedKey,
               .value = value});
  shards_.ask(std::move(command), [this](const base::Result<std::string>&) { finish({}); });
}

void PositionCheck::finish(const base::Status& verdict) {
  verdict_ = verdict;
  std::exchange(on_verdict_, nullptr)();
}

}  // namespace ostraka::standby
