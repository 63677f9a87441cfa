// A change as the entry of a Redis stream. docs/guides/change-streams.md lists the fields.
//
// Threads: pure functions.
#pragma once

#include "codec/command/result_value.h"
#include "routing/changes/reader.h"

#include <span>

namespace ostraka::gateway::resp {

// Writes the array [ID, array of fields and values], as the stream operations do.
void write_change_entry(const changes::Event& event, codec::ResultWriter& out);
// Writes an array of such entries.
void write_change_entries(std::span<const changes::Event> events, codec::ResultWriter& out);

}  // namespace ostraka::gateway::resp
