// What the last changes of the directory wrote, kept behind the identifiers in its head: whoever
// knows the directory as it was before them reads those records again, and not all.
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

// Version of a head that tells them.
inline constexpr std::uint8_t kHeadWithSteps = 2;

struct DirectoryStep {
  std::uint64_t before = 0;       // version of the head that the change was judged by
  std::vector<std::string> keys;  // of the records that it wrote or removed
  friend bool operator==(const DirectoryStep&, const DirectoryStep&) = default;
};

// Adds a step to those of the head before, the oldest first, and forgets what is too much.
void add_step(std::vector<DirectoryStep>& steps, DirectoryStep next);

// A head that tells them: from cluster version 3 on.
[[nodiscard]] std::string encode_directory_head(const model::Directory& directory,
                                                const std::vector<DirectoryStep>& steps);
// Nothing when the head tells none.
[[nodiscard]] std::vector<DirectoryStep> decode_steps(base::ByteView head);
// What stands behind the identifiers.
[[nodiscard]] std::vector<DirectoryStep> read_steps(base::Reader& in);

// The keys that were written since `version`; none when the steps do not go back so far.
[[nodiscard]] std::optional<std::vector<std::string>> changed_since(
    const std::vector<DirectoryStep>& steps, std::uint64_t version);

// Puts what is stored under `key` now, nothing when it was removed, in the place of what the
// directory has of it. Requires a sorted directory, and leaves one. Errors: as
// decode_directory_record().
[[nodiscard]] base::Status replace_record(base::ByteView key, std::optional<base::ByteView> value,
                                          model::Directory& directory);

}  // namespace ostraka::codec
