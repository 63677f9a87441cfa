// The messages between nodes for leaderless keyspaces. A frame holds all messages of one reactor
// turn.
//
// Every request is idempotent, except the `forward` of a write. Format and fields:
// docs/formats/leaderless.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

// The numbers are part of the wire format and are never reused. "->" introduces the reply.
enum class Kind : std::uint8_t {
  done = 1,     // a successful reply
  refused = 2,  // number = error, body = its context
  define = 3,   // body = Definition
  gossip = 4,   // body = a SWIM packet
  // Follows an ack: number = the ack's timestamp, body = StabilityReport
  stability_report = 5,
  // number = level + 256 * ms left, body = a command of one operation, key = kNeedsLease or empty
  forward = 6,
  // key, number = the requester's hash -> number = own hash, body = the record if it differs
  read = 7,
  peek = 8,     // like `read`, but answered even if the record is not durable
  put = 9,      // key, body = record; answered when the record is durable
  offer = 10,   // like `put`; body = pairs of key and record
  check = 11,   // body = pairs of key and hash -> one byte each: 1 = durable here
  forget = 12,  // the same pairs: deletes the matching records; no reply
  // body = one bit per partition, number = their combined hash
  // -> body = each partition's hash, or empty; number = wall clock, key = last timestamp
  roots = 13,
  children = 14,  // number = level, body = tree nodes -> the hashes of their children
  // key = start position, body = leaves, each with the record hashes that the requester has
  // -> body = pairs of the other records, number = completed leaves, key = resume position
  records = 15,
  // key = start position, number = 0 for hints or 1 for owned records, body = members and the end
  // -> body = pairs of position and record, key = the stop position if before the end
  gather = 16,
  // To the node that forwarded a write; since cluster version 4. number = id of the `forward`
  lease_request = 17,
  lease_reply = 18,  // number = ms that the node keeps waiting; 0: it has given up
};
// Marks a forwarded write that its coordinator may make only under a lease from the sender.
inline constexpr base::ByteView kNeedsLease = "\x01";

struct Message {
  Kind kind = Kind::done;
  std::uint64_t id = 0;  // matches a reply to its request
  model::KeyspaceId keyspace = {};
  std::uint64_t epoch = 0;  // of the sender's layout
  std::uint64_t number = 0;
  base::ByteView key = {};
  base::ByteView body = {};
  // The quorum does not depend on this message, so it and its reply may be delayed for batching.
  bool is_low_priority = false;
  friend bool operator==(const Message&, const Message&) = default;
};

void append_message(std::string& frame, const Message& message);
// Returns false at the end, and for a message that is malformed or from a later version.
[[nodiscard]] bool take_message(base::Reader& frame, Message& message);

struct Pair {
  base::ByteView key;
  base::ByteView value;
};
void append_pair(std::string& list, base::ByteView key, base::ByteView value);
void append_pair(std::string& list, base::ByteView key, std::uint64_t hash);
// nullopt if the list is malformed.
[[nodiscard]] std::optional<std::vector<Pair>> parse_pairs(base::ByteView list);
[[nodiscard]] inline std::uint64_t parse_hash(const Pair& pair) {
  return base::Reader(pair.value).u64();
}

}  // namespace ostraka::leaderless
