// The keys written by the most recent directory changes, stored after the identifiers in the head
// record. A reader that knows an earlier version rereads only those records.
//
// Threads: pure functions. Format: docs/formats/directory.md.
#pragma once

#include "base/bytes.h"
#include "model/directory.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

// The format version of a head record that lists the changes.
inline constexpr std::uint8_t kHeadWithSteps = 2;

struct DirectoryStep {
  std::uint64_t before = 0;       // the head version on which the change was based
  std::vector<std::string> keys;  // of the records that the change wrote or deleted
  friend bool operator==(const DirectoryStep&, const DirectoryStep&) = default;
};

// Appends a step to the list, which is ordered oldest first, and drops steps beyond the size limit.
void add_step(std::vector<DirectoryStep>& steps, DirectoryStep next);

// Encodes a head record with steps. Since cluster version 3.
[[nodiscard]] std::string encode_directory_head(const model::Directory& directory,
                                                const std::vector<DirectoryStep>& steps);
// Empty if the head has no steps.
[[nodiscard]] std::vector<DirectoryStep> decode_steps(base::ByteView head);
// Reads the part of the head after the identifiers.
[[nodiscard]] std::vector<DirectoryStep> read_steps(base::Reader& in);

// The keys written since `version`; nullopt if the steps do not reach back that far.
[[nodiscard]] std::optional<std::vector<std::string>> changed_since(
    const std::vector<DirectoryStep>& steps, std::uint64_t version);

// None if the key is not that of a shard's record.
[[nodiscard]] std::optional<model::ShardId> shard_of_key(base::ByteView key);
[[nodiscard]] bool is_order_key(base::ByteView key);

// Replaces the directory's record for `key` with `value`, or removes it if `value` is nullopt.
// Requires a sorted directory and keeps it sorted. Errors: see decode_directory_record().
[[nodiscard]] base::Status replace_record(base::ByteView key, std::optional<base::ByteView> value,
                                          model::Directory& directory);

}  // namespace ostraka::codec
