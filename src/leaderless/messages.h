// What nodes say to each other about leaderless keyspaces. A frame has all messages of one turn.
//
// Every request may be sent again, but for `forward` of a write. Format and the meaning of the
// fields: docs/formats/leaderless.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::leaderless {

// Numbers are on the wire: never re-used.
enum class Kind : std::uint8_t {
  done = 1,     // answers
  refused = 2,  // number = error, body = its context
  define = 3,   // body = Definition
  gossip = 4,   // body = a packet of SWIM
  // behind an ack: number = its stamp, body = Testimony
  stability_report = 5,
  // number = level + 256 * ms left, body = a command of one operation, key = kNeedsLease or empty
  forward = 6,
  // key, number = hash that the asker has -> number = own hash, body = the record if it differs
  read = 7,
  peek = 8,     // the same, answered whether the record is durable or not
  put = 9,      // key, body = record; answered when it is durable
  offer = 10,   // the same; body = pairs of key and record
  check = 11,   // body = pairs of key and hash -> a byte for each: 1 = that is durable here
  forget = 12,  // the same pairs: such records go. Not answered
  // body = a bit for each partition, number = their hash
  // -> body = each one's, or nothing; number = wall clock, key = last stamp
  roots = 13,
  children = 14,  // number = level, body = nodes of it -> the hashes below each
  // key = position to begin at, body = leaves, each with the hashes that the asker has
  // -> body = pairs of the other records, number = leaves that are done, key = where to go on
  records = 15,
  // key = position to begin at, number = 0 strays, 1 what is owned, body = members and the end
  // -> body = pairs of position and record, key = where they have stopped short of the end
  gather = 16,
  // To the node that forwarded a write; from cluster version 4 on. number = id of the `forward`
  lease_request = 17,
  lease_reply = 18,  // number = ms for which that node goes on waiting; 0: it has given up
};
// Of a forwarded write: its coordinator may only make it while it has a lease from the sender.
inline constexpr base::ByteView kNeedsLease = "\x01";

struct Message {
  Kind kind = Kind::done;
  std::uint64_t id = 0;  // of a request, and of its answer
  model::KeyspaceId keyspace = {};
  std::uint64_t epoch = 0;  // of the sender's layout
  std::uint64_t number = 0;
  base::ByteView key = {};
  base::ByteView body = {};
  // The quorum is expected without it: it, and its answer, may wait a moment for company.
  bool is_low_priority = false;
  friend bool operator==(const Message&, const Message&) = default;
};

void append_message(std::string& frame, const Message& message);
// False at the end, and at what is malformed or of a later version.
[[nodiscard]] bool take_message(base::Reader& frame, Message& message);

struct Pair {
  base::ByteView key;
  base::ByteView value;
};
void append_pair(std::string& list, base::ByteView key, base::ByteView value);
void append_pair(std::string& list, base::ByteView key, std::uint64_t hash);
// None when it is malformed.
[[nodiscard]] std::optional<std::vector<Pair>> parse_pairs(base::ByteView list);
[[nodiscard]] inline std::uint64_t parse_hash(const Pair& pair) {
  return base::Reader(pair.value).u64();
}

}  // namespace ostraka::leaderless
