// Helpers that read and create log entries for the salvage of a stopped node. Pure functions.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/log/configuration.h"
#include "codec/log/entry.h"
#include "model/membership.h"
#include "port/log_store.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::store {

[[nodiscard]] inline port::LogEntry entry_of(protocol::EntryKind kind, std::string payload,
                                             model::LogIndex index, model::Term term) {
  port::LogEntry entry;
  entry.meta.index = index;
  entry.meta.term = term;
  entry.meta.kind = kind;
  entry.meta.payload_bytes = static_cast<std::uint32_t>(payload.size());
  entry.payload = base::Buffer::take(std::move(payload));
  return entry;
}

[[nodiscard]] inline port::LogEntry configuration_entry(const model::Configuration& configuration,
                                                        model::LogIndex index, model::Term term) {
  std::string encoded;
  codec::encode_configuration(configuration, encoded);
  return entry_of(protocol::EntryKind::configuration, std::move(encoded), index, term);
}

// The latest log time among `entries` and `applied`. Errors: malformed, format_unknown.
[[nodiscard]] inline base::Result<base::WallTime> newest_write(
    base::WallTime applied, const std::vector<port::LogEntry>& entries) {
  base::WallTime newest = applied;
  for (const port::LogEntry& entry : entries) {
    if (entry.meta.kind == protocol::EntryKind::data) {
      OSTRAKA_ASSIGN(const codec::EntryHeader header,
                     codec::EntryReader(entry.payload.view()).header());
      newest = std::max(newest, header.log_time);
    }
  }
  return newest;
}

// Whether an entry is missing between `applied` and the last of `entries`, which follow it.
//
// Only such a log is applied without the checks of its sessions. A complete log has commands that
// these checks refused and that were sent again, and they must not take effect twice.
[[nodiscard]] inline bool has_gaps(model::LogIndex applied,
                                   const std::vector<port::LogEntry>& entries) {
  return !entries.empty() && entries.back().meta.index - applied != entries.size();
}

[[nodiscard]] inline auto first_after(std::vector<port::LogEntry>& entries, model::LogIndex index) {
  return std::ranges::upper_bound(entries, index, {},
                                  [](const port::LogEntry& entry) { return entry.meta.index; });
}

}  // namespace ostraka::store
