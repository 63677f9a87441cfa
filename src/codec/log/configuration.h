// Encodes a replication group's membership, for configuration entries, snapshots and meta records.
// Format: docs/formats/log_entry.md, section "Configuration".
//
// Threads: pure functions. Decoding errors: malformed, format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/membership.h"

#include <string>

namespace ostraka::codec {

// Appends to `out`. Requires that each list is sorted by id without duplicates.
void encode_configuration(const model::Configuration& configuration, std::string& out);

// `encoded` must contain exactly one configuration.
[[nodiscard]] base::Result<model::Configuration> decode_configuration(base::ByteView encoded);

}  // namespace ostraka::codec
