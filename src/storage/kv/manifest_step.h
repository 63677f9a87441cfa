// The log entries that change the manifest of a shard with shared storage.
//
// A job begins with an entry, which fixes the state that it writes and ends every earlier job. Its
// commit therefore has no effect if another leader has begun a job, or if the shard's bounds have
// changed. Format: docs/formats/tables.md. Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/tables/manifest.h"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

namespace ostraka::kv {

struct BeginJob {
  std::uint64_t token = 0;  // random; only the process that chose it runs the job
  friend bool operator==(const BeginJob&, const BeginJob&) = default;
};

struct CommitJob {
  tables::Manifest manifest = {};  // with the sequence that the job began with
  model::Epoch epoch = {};         // of the bounds at that time
  // Where the expiry index in the flushed tables ends; none if it is complete.
  std::optional<std::string> unindexed = {};
  friend bool operator==(const CommitJob&, const CommitJob&) = default;
};

using ManifestStep = std::variant<BeginJob, CommitJob>;

[[nodiscard]] std::string encode(const ManifestStep& step);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ManifestStep> decode_manifest_step(base::ByteView encoded);

}  // namespace ostraka::kv
