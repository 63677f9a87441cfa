// Shared helpers of the standby tests.
#pragma once

#include "codec/changes/change.h"
#include "codec/standby/steps.h"
#include "storage/kv/change_log/change_log_world_test.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing::changes {

using codec::StandbyMode;

inline constexpr std::int64_t kStandbyRetentionMs = 3'600'000;

// Returns the encoded results of a command in the log. The `earlier` commands share its entry.
inline std::string encoded_results_in_log(Replica& shard, const Operation& operation,
                                          std::vector<std::string> earlier = {}) {
  struct Listener final : ApplyListener {
    void on_result(model::SessionId, model::Serial,
                   const base::Result<base::ByteView>& given) override {
      results = given.value();
    }
    void on_state_hash(model::LogIndex, std::uint64_t) override {}
    std::string results;
  } listener;
  earlier.push_back(command({operation}));
  shard.append({}, earlier);
  EXPECT_TRUE(shard.machine().apply({&shard.log().back(), 1}, listener).has_value());
  return listener.results;
}

// Fills in the keyspace and the position. Without an epoch, the step only reports.
inline codec::StandbyFenceReport set_fence(Replica& shard, codec::SetStandbyFenceStep step = {},
                                           std::vector<std::string> earlier = {}) {
  const Operation where = about(shard, OpCode::touch);
  step.keyspace = where.keyspace;
  step.position = where.key;
  return codec::read_standby_fence_report(
             encoded_results_in_log(shard, step.encode(), std::move(earlier)))
      .value();
}

inline std::string encode_changes(const std::vector<codec::Change>& changes) {
  std::string encoded;
  for (const codec::Change& change : changes) {
    codec::append_change(encoded, change);
  }
  return encoded;
}

// Closes the shard's clock, and returns the encoded changes after the cursor, which it advances.
inline std::string take_encoded_changes(const Log& log, Timestamp& cursor) {
  const Timestamp until = log.status().now;
  log.close(until);
  std::string changes;
  ChangeRowId after = ChangeRowId::end_of(std::exchange(cursor, until));
  for (bool has_more = true; has_more;) {
    const std::string results = log.read(after, until);
    const codec::ChangePage page = codec::read_change_page(results).value();
    for (const codec::ChangeRow& row : page.rows) {
      changes.append(row.changes);
      after = row.id;
    }
    has_more = page.has_more;
  }
  return changes;
}

// The command that the leader would propose now to remove expired data; empty if there is none.
inline std::string due_command(Replica& shard) {
  return shard.machine().expired_command(base::WallTime::from_milliseconds(shard.now_ms), 16);
}

}  // namespace ostraka::kv::testing::changes
