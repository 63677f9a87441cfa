// Commands for a string in model::kStandbyKeyspace that is written by compare-and-set.
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::link {

struct VersionedValue {
  std::int64_t version = 0;  // 0: the key is absent
  std::string value = {};
};

[[nodiscard]] codec::CommandBuilder versioned_read(base::ByteView key);
// Errors: that of `results`; malformed.
[[nodiscard]] base::Result<VersionedValue> versioned_value_of(
    const base::Result<std::string>& results);

// Further operations may be added to this command. With `uses_reserve`, a full disk accepts it.
[[nodiscard]] codec::CommandBuilder compare_and_set(base::ByteView key, std::int64_t version,
                                                    base::ByteView value,
                                                    bool uses_reserve = false);
// The key's new version; nothing if the command had no effect.
[[nodiscard]] std::optional<std::int64_t> version_after_set(base::ByteView results);

}  // namespace ostraka::link
