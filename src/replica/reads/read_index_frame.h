// The bodies of the frames read_index_request and read_index_reply. Format:
// docs/formats/read_index.md. Decoding never reads beyond the view; errors: malformed,
// format_unknown.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"

#include <cstdint>
#include <string>

namespace ostraka::replica {

enum class ReadIndexKind : std::uint8_t {
  commit_index = 1,  // the leader's commit index, its leadership confirmed after receipt
  clock = 2,         // the wall clock of the receiver
  monotonic_clock = 3,
  quiesce = 4,  // the leader asks a member to sleep until somebody needs the shard
  promise = 5,  // of a node, for all that sleeps there under the one that asks (node_promises.h)
  woken = 6,    // the leader, from the sleep with this ticket; has no answer
};

struct ReadIndexRequest {
  ReadIndexKind kind = ReadIndexKind::commit_index;
  std::uint64_t ticket = 0;  // echoed
  // sleep only: where everybody has to stand
  model::Term term;
  model::LogIndex last;
};

struct ReadIndexReply {
  ReadIndexKind kind = ReadIndexKind::commit_index;
  std::uint64_t ticket = 0;
  // false: not the leader, or leadership could not be confirmed; sleep: somebody has to wake
  bool ok = false;
  model::LogIndex index;
  base::WallTime wall;
  base::Instant clock;           // monotonic_clock only; in the place of `index`
  std::uint64_t generation = 0;  // sleep and promise only; likewise
};

void encode(const ReadIndexRequest& request, std::string& out);
void encode(const ReadIndexReply& reply, std::string& out);
[[nodiscard]] base::Result<ReadIndexRequest> decode_read_index_request(base::ByteView body);
[[nodiscard]] base::Result<ReadIndexReply> decode_read_index_reply(base::ByteView body);

}  // namespace ostraka::replica
