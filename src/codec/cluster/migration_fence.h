// What a database's mover and its shards say to each other: gates, pieces, and how far it is.
//
// The operations are set_fence, export_chunks and import_chunk (op_code.h). Formats:
// docs/formats/command.md and directory.md; the protocol: docs/design/0020-cutting.md. Threads:
// pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

// Of a keyspace in one shard. Numbers are stored: never re-used.
enum class FenceState : std::uint8_t {
  open = 0,
  leaving = 1,  // clients are served, and what they write is marked
  closed = 2,   // they are turned away; transactions that have begun end, which is marked, too
  vacated = 3,  // the same, and the keys are gone
  filling = 4,  // they are turned away, nothing expires, and pieces are taken
};

struct FenceRequest {
  FenceState state = FenceState::open;
  std::uint64_t epoch = 0;    // of the mover: who has a lower one is not heard any more
  std::uint64_t attempt = 0;  // with another one, marks and pieces so far count for nothing
  // Into which writes are marked from now on, unless a later one is. Of a gate that fills: 1 when
  // it has been sent pieces of this attempt.
  std::uint64_t round = 0;
  std::int64_t log_time_ms = 0;  // of the source when it was closed
  std::int64_t timestamp = 0;    // the same
};
// The command.
[[nodiscard]] std::string set_fence_command(model::KeyspaceId keyspace, base::ByteView position,
                                            const FenceRequest& order);
[[nodiscard]] std::optional<FenceRequest> read_fence_request(const Operation& set_fence);

struct FenceReport {
  std::string upper = {};  // position at which the next shard begins; empty: there is none
  FenceState state = FenceState::open;
  std::uint64_t round = 0;
  bool is_invalidated = false;  // something has happened that marks do not tell
  // No transaction needs the shard any more; of one that is leaving: none is overdue.
  bool is_drained = false;
  std::int64_t log_time_ms = 0;
  std::int64_t timestamp = 0;
};
void write_fence_report(const FenceReport& report, ResultWriter& out);
// None when the result is something else: nil says that a later mover has been there.
[[nodiscard]] std::optional<FenceReport> read_fence_report(base::ByteView result);

// Pass 0 goes over all keys; each later one over the marks of the round of its number.
struct MigrationPageRequest {
  std::uint64_t epoch = 0;
  std::uint64_t pass = 0;
  std::uint32_t bytes = 0;  // about so many
  base::ByteView cursor = {};
};
[[nodiscard]] std::string export_chunks_command(model::KeyspaceId keyspace, base::ByteView position,
                                                const MigrationPageRequest& page_request);
[[nodiscard]] MigrationPageRequest read_migration_page_request(const Operation& export_chunks);

// Only shards know what is in it.
struct MigrationChunk {
  base::ByteView key;
  base::ByteView content;
};
void append_chunk(std::string& list, const MigrationChunk& piece);
[[nodiscard]] Operation import_chunk_operation(model::KeyspaceId keyspace, std::uint64_t epoch,
                                               const MigrationChunk& piece);

// Views point into what was read.
struct MigrationPage {
  base::ByteView upper = {};   // as of a FenceReport
  base::ByteView cursor = {};  // empty: this shard has no more in this pass
  std::uint64_t keys = 0;      // that it begins
  std::vector<MigrationChunk> pieces = {};
};
// The pieces are those of `list`.
void write_migration_page(const MigrationPage& page, base::ByteView list, ResultWriter& out);
// None when the result is something else: nil says that the gate is not as the mover believes.
[[nodiscard]] std::optional<MigrationPage> read_migration_page(base::ByteView result);

// count: -> array [position where it goes on, keys, those with a deadline, mean ms they have left]
inline constexpr std::uint32_t kCountExpiries = 1;

// KeyspaceRecord::progress. Everything in front of the place that it names has been copied.
struct MigrationProgress {
  std::uint64_t epoch = 0;    // of the only mover that may write it
  std::uint64_t attempt = 0;  // 0: the next mover begins anew
  bool is_rolled_back = false;
  std::uint64_t pass = 0;
  std::string position = {};
  std::string cursor = {};
  std::uint64_t keys = 0;   // of pass 0
  std::uint64_t bytes = 0;  // of all passes
  friend bool operator==(const MigrationProgress&, const MigrationProgress&) = default;
};
[[nodiscard]] std::string encode_progress(const MigrationProgress& progress);
// None when it is empty or damaged.
[[nodiscard]] std::optional<MigrationProgress> decode_progress(base::ByteView encoded);

}  // namespace ostraka::codec
