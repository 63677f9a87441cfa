// Requests that the reactor of the client's socket has parsed ahead of the connection.
//
// The scanner finds the small, complete requests in each piece of input. It notes their position,
// arguments and command, and encodes the operation of a plain GET or SET. It does not know where
// the previous piece ended, so it may mistake part of a value for a request. That is harmless: the
// connection uses a note only if its own next request starts at exactly that position, and parses
// any request without a note itself. All checks of a command still run on the connection.
//
// A piece that consists only of plain GETs, or only of plain SETs, may instead get one note, which
// also has its requests grouped by shard (grouped_pipeline.h).
//
// Threads: the scanner runs on any reactor, and PreparedRequests on the server's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/resp/resp_parser.h"
#include "gateway/resp/command_table.h"
#include "model/ids.h"
#include "port/network.h"
#include "routing/router/shard_boundaries.h"

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <vector>

namespace ostraka::gateway::resp {

// Operations are encoded for `keyspace`. Pipelines are grouped only if it has `boundaries`.
[[nodiscard]] port::InputScanner make_request_scanner(
    const codec::RespLimits& limits, model::KeyspaceId keyspace,
    std::shared_ptr<const router::ShardBoundaries> boundaries = {});

struct PreparedRequest {
  const CommandSpec* spec = nullptr;  // of the first argument; null: there is no such request
  std::size_t size = 0;               // as received
  std::vector<base::ByteView> arguments;
  // What the command's encoder would produce for `keyspace`: one operation, with Render::value.
  // Empty if the scanner has not encoded the request.
  base::Buffer command;
  model::KeyspaceId keyspace;
  base::Buffer groups;         // the encoded ShardGroups of the pipeline that it begins, if any
  std::size_t input_size = 0;  // of the presented input, from this request on
};

class PreparedRequests {
 public:
  // Takes the arguments of StreamHandler::on_notes(). Drops the notes if it already holds many.
  void add(std::uint64_t position, base::ByteView notes);
  // Fills `out` if a prepared request starts at this stream position, where `input` begins.
  // Positions must not decrease. Drops all notes up to this position.
  [[nodiscard]] bool take(std::uint64_t position, base::ByteView input, PreparedRequest& out);
  [[nodiscard]] bool empty() const { return pieces_.empty(); }

 private:
  struct Piece {
    std::uint64_t position;
    base::Buffer notes;
    std::size_t next;  // the offset of the first unused note
    model::KeyspaceId keyspace;
  };

  std::list<Piece> pieces_;  // each has an unused note
  std::size_t bytes_ = 0;    // of their notes
};

}  // namespace ostraka::gateway::resp
