// A replication message as the body of a frame: compact metadata (varints; absent fields take no
// space), followed by the concatenated payloads of its entries. Format: docs/formats/peer.md.
//
// Threads: pure functions. Decoding errors: malformed, format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/core/message.h"

#include <string>

namespace ostraka::codec {

// Appends the metadata. The payloads, entry.payload_bytes each, must follow.
void encode_message(const protocol::Message& message, std::string& out);

// Fills `message` and returns the offset of the payloads in `body`. Their total size is checked
// against the entries.
[[nodiscard]] base::Result<std::size_t> decode_message(base::ByteView body,
                                                       protocol::Message& message);

}  // namespace ostraka::codec
