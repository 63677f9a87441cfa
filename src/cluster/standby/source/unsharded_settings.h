// The followed settings of the unsharded databases. The meta shard keeps them in its own state, and
// not in the directory. Threads: pure functions.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "model/directory.h"
#include "model/ids.h"

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::standby {

struct UnshardedSettings {
  std::int64_t history_ms = 0;
  std::map<model::KeyspaceId, std::int64_t> changes_ms = {};  // of each unsharded database
  friend bool operator==(const UnshardedSettings&, const UnshardedSettings&) = default;
};

// Reads the settings of the databases that are unsharded according to a directory.
class UnshardedSettingsQuery {
 public:
  explicit UnshardedSettingsQuery(const model::Directory& directory);

  [[nodiscard]] codec::CommandBuilder command() const;
  // Errors: that of `results`; stale_epoch (a database refuses, because it has been resharded).
  [[nodiscard]] base::Result<UnshardedSettings> parse(
      const base::Result<std::string>& results) const;

 private:
  UnshardedSettings settings_;
};

// The encoded command that makes the databases of `current` equal to those of `wanted`; empty if
// they are.
[[nodiscard]] std::string settings_command(const UnshardedSettings& current,
                                           const UnshardedSettings& wanted);

}  // namespace ostraka::standby
