// Typed messages for transactional reads, MVCC reads and MVCC retention.
//
// The conventions are those of codec/txn/steps.h: encode() builds the codec::Operation, decode()
// requires the step's op code and validates nothing, and views point into the operation or into the
// caller's memory. Formats: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/txn/mvcc.h"
#include "codec/txn/steps.h"
#include "codec/txn/transaction.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>

namespace ostraka::codec {

// Keeps pipelined commands in order: the command that it begins is refused if an earlier command
// with a common key has been refused since the router saw `known_refusals`. No reply.
struct FollowsStep {
  model::KeyspaceId keyspace = {};
  std::uint64_t known_refusals = 0;  // the shard's refusal count
  bool touches_any_key = false;      // the command's keys are unknown

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::follows,
            .keyspace = keyspace,
            .flags = touches_any_key ? kFollowsAnyKey : 0,
            .number = static_cast<std::int64_t>(known_refusals)};
  }
  [[nodiscard]] static FollowsStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .known_refusals = static_cast<std::uint64_t>(step.number),
            .touches_any_key = (step.flags & kFollowsAnyKey) != 0};
  }

  // run_script must be alone in its command, so it carries the refusal count in its own fields.
  void embed_in_script(Operation& script) const {
    script.flags |= kScriptFollows;
    script.number2 = static_cast<std::int64_t>(known_refusals);
  }
  // Nothing if the script follows no command.
  [[nodiscard]] static std::optional<FollowsStep> embedded_in_script(const Operation& script) {
    if ((script.flags & kScriptFollows) == 0) {
      return std::nullopt;
    }
    return FollowsStep{.keyspace = script.keyspace,
                       .known_refusals = static_cast<std::uint64_t>(script.number2),
                       .touches_any_key = true};
  }
};

// Lets the scans that follow it skip write intents that are later than `version`. No reply.
struct ScanHorizonStep {
  model::KeyspaceId keyspace = {};
  std::uint64_t version = 0;
  base::ByteView id = {};  // if set, no read waits for this transaction's shard lock

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::scan_horizon,
            .keyspace = keyspace,
            .number = static_cast<std::int64_t>(version),
            .value = id};
  }
  [[nodiscard]] static ScanHorizonStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .version = static_cast<std::uint64_t>(step.number),
            .id = step.value};
  }
};

// A dry run of a command on one key. Reply: an array of the key's read version, the log time, and
// the results of the operations after the replayed writes.
struct ViewStep {
  model::KeyspaceId keyspace = {};
  base::ByteView key = {};
  base::ByteView command = {};
  std::uint64_t replayed_count = 0;  // leading operations that only replay buffered writes

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::view,
            .keyspace = keyspace,
            .number = static_cast<std::int64_t>(replayed_count),
            .key = key,
            .value = command};
  }
  [[nodiscard]] static ViewStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .key = step.key,
            .command = step.value,
            .replayed_count = static_cast<std::uint64_t>(step.number)};
  }
};

// Serves the reads that follow it as of a timestamp. Reply: `ok` and the results of the reads.
struct AsOfStep {
  model::KeyspaceId keyspace = {};
  Timestamp timestamp = 0;
  std::int64_t log_time_ms = 0;  // at which expiry is evaluated; 0: at `timestamp`

  [[nodiscard]] Operation encode() const {
    return {
        .code = OpCode::as_of, .keyspace = keyspace, .number = timestamp, .expiry_ms = log_time_ms};
  }
  // Also accepts mvcc_rows, which selects its snapshot with the same fields.
  [[nodiscard]] static AsOfStep decode(const Operation& step) {
    return {.keyspace = step.keyspace, .timestamp = step.number, .log_time_ms = step.expiry_ms};
  }
};

// Reads one page of a keyspace's stored rows for a backup. Reply: a MvccRows.
struct MvccRowsStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};  // both from the previous reply; empty at first
  base::ByteView cursor = {};
  Timestamp timestamp = 0;            // 0 in a leaderless keyspace
  Timestamp old_versions_after = 0;   // 0: no old versions
  bool skips_absent_members = false;  // leaderless only

  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::mvcc_rows,
            .keyspace = keyspace,
            .flags = skips_absent_members ? kMergeSkipsAbsent : 0,
            .number = timestamp,
            .number2 = old_versions_after,
            .key = position,
            .key2 = cursor};
  }
  [[nodiscard]] static MvccRowsStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .position = step.key,
            .cursor = step.key2,
            .timestamp = step.number,
            .old_versions_after = step.number2,
            .skips_absent_members = (step.flags & kMergeSkipsAbsent) != 0};
  }
};

// The inverse of RetainVersionsStep::encode().
[[nodiscard]] inline RetainVersionsStep decode_retain_versions(const Operation& step) {
  return {.keyspace = step.keyspace,
          .position = step.key,
          .owner = step.key2,
          .duration_ms = step.number,
          .retain_from = step.number2,
          .close_timestamp = step.expiry_ms};
}
// Whether a retain_history operation closes its timestamp however far ahead that is.
[[nodiscard]] inline bool ignores_clock_skew(const Operation& step) {
  return (step.flags & kRetainAnySkew) != 0;
}

// Sets a shard's retention policy. Reply: a MvccStatus.
struct SetRetentionStep {
  model::KeyspaceId keyspace = {};
  base::ByteView position = {};
  std::int64_t retention_ms = 0;  // 0: none

  // It shares its op code with RetainVersionsStep.
  [[nodiscard]] static bool matches(const Operation& step) {
    return step.code == OpCode::retain_history && (step.flags & kRetainByPolicy) != 0;
  }
  [[nodiscard]] Operation encode() const {
    return {.code = OpCode::retain_history,
            .keyspace = keyspace,
            .flags = kRetainByPolicy,
            .number = retention_ms,
            .key = position};
  }
  [[nodiscard]] static SetRetentionStep decode(const Operation& step) {
    return {.keyspace = step.keyspace, .position = step.key, .retention_ms = step.number};
  }
};

// Retains old versions, and chooses a timestamp after all acknowledged writes and before all later
// requests. A command has one step for each keyspace. Reply: a SnapshotTimestamp.
struct ChooseTimestampStep {
  model::KeyspaceId keyspace = {};
  base::ByteView owner = {};  // this and the next two as in RetainVersionsStep
  std::int64_t duration_ms = 0;
  Timestamp retain_from = 0;
  Timestamp at_least = 0;  // for the meta shard: the latest timestamp of the locked shards
  bool ignores_clock_skew = false;
  bool only_renews = false;  // extends the retention and chooses no timestamp

  [[nodiscard]] RetainVersionsStep retention() const {
    return {.keyspace = keyspace,
            .owner = owner,
            .duration_ms = duration_ms,
            .retain_from = retain_from};
  }
  [[nodiscard]] Operation encode() const {
    return {
        .code = OpCode::choose_snapshot_timestamp,
        .keyspace = keyspace,
        .flags = (ignores_clock_skew ? kRetainAnySkew : 0) | (only_renews ? kRetainRenewOnly : 0),
        .number = duration_ms,
        .number2 = retain_from,
        .expiry_ms = at_least,
        .key2 = owner};
  }
  [[nodiscard]] static ChooseTimestampStep decode(const Operation& step) {
    return {.keyspace = step.keyspace,
            .owner = step.key2,
            .duration_ms = step.number,
            .retain_from = step.number2,
            .at_least = step.expiry_ms,
            .ignores_clock_skew = (step.flags & kRetainAnySkew) != 0,
            .only_renews = (step.flags & kRetainRenewOnly) != 0};
  }
};

}  // namespace ostraka::codec
