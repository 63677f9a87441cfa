// The protobuf messages of etcd's API, with only the fields that the load generator needs. Replies
// are read in place, because a copy of each watch event would make the client the bottleneck.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "cli/bench/wire/codec.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::bench::internal {

void append_range_request(std::string& out, base::ByteView key, bool is_serializable);
void append_put_request(std::string& out, base::ByteView key, base::ByteView value);
// The transaction with which Kubernetes updates an object: it puts the value if the key's
// mod_revision is `revision`, and otherwise reads the key.
void append_txn_request(std::string& out, base::ByteView key, base::ByteView value,
                        std::uint64_t revision);
void append_watch_request(std::string& out, base::ByteView key, base::ByteView range_end);

[[nodiscard]] bool range_response_has_key(base::ByteView message);
// `ok` or `conflict`, with the key's mod_revision afterwards.
[[nodiscard]] Answer read_txn_response(std::uint32_t slot, base::ByteView message);
// Appends `watching`, `error` or one `event` for each event.
void read_watch_response(base::ByteView message, std::vector<Answer>& answers);

}  // namespace ostraka::bench::internal
