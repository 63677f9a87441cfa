// The plan of a command: its operations, and how their results are rendered as a reply.
#pragma once

#include "base/prng.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"
#include "model/ids.h"
#include "model/shard.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace ostraka::gateway::auth {
struct User;
}  // namespace ostraka::gateway::auth

namespace ostraka::gateway::resp {

struct ServerContext;
class ScriptCache;

// How the results of a command's operations are rendered.
enum class Render : std::uint8_t {
  value,          // one result, unchanged
  reply,          // bytes that are already an encoded reply
  sum,            // the sum of all integer results
  list,           // an array of all results
  all_ok,         // +OK if every operation succeeded
  set_if_absent,  // ok -> 1, nil -> 0
  all_if_absent,  // MSETNX: 1, or 0 if its check failed
  type,           // integer 1 -> string, 0 -> none
  type_name,      // DataType or nil -> its name
  map,            // an array of names and values
  set,            // an array
  pairs,          // an array of names and values; RESP3: of pairs
  element_page,   // HSCAN: cursor, array
  // HSCAN with a bad option: integer above 0 -> the error, 0 -> an empty page
  scan_syntax_error,
  scan_not_integer,
  score,              // the bytes of a score, or nil
  scores,             // an array of scores
  scored,             // an array of members and scores; RESP3: of pairs
  scored_one,         // one member and its score, not nested
  scored_page,        // ZSCAN: cursor, array
  scored_of_key,      // ZMPOP: key, members and scores
  scored_one_of_key,  // BZPOPMIN: key, member, score
  ranked,             // ZRANK WITHSCORE: a rank, then a score
  popped,             // an array, or nil -> the null array
  popped_one,         // BLPOP: key, item; nil -> the null array
  list_set,           // ok; nil -> the index is out of range
  list_set_refused,   // LSET with a bad index: length -> the error for that key
  // Streams (codec/command/operation.h). Where Redis replies with an array, nil is a null array.
  stream,            // entries, pending entries or claimed entries
  stream_read,       // keys and their entries
  stream_group,      // XGROUP
  stream_info,       // XINFO STREAM, also with FULL
  stream_groups,     // XINFO GROUPS
  stream_consumers,  // XINFO CONSUMERS
  noted,             // the first result is a Note that selects the rendering
  dumped,            // DUMP: the value read as each type
  restored,          // RESTORE
  replaced,          // RESTORE of a stream that replaces an existing key
  cardinality,       // HyperLogLog register histogram -> PFCOUNT's estimate
  encoding,          // [encoding,] bytes -> the encoding that Redis would use
  refcount,          // bytes -> the count that Redis would show
  idle_time,         // integer 1 -> 0, 0 -> nil
  access_frequency,  // integer 1 -> error, 0 -> nil
  too_long,          // SETRANGE beyond the size limit: integer -> the error
  removed_if,        // DELEX: like `value`, with its own error for another type
  // GETEX with a bad time: bytes -> the error, nil -> nil
  not_integer_if_present,
  bad_expiry_if_present,
  time_left_s,   // expiry time, log time -> seconds
  time_left_ms,  // expiry time, log time -> milliseconds
  expiry_s,      // expiry time -> seconds since 1970
  keys,          // the keys of one scan that must have reached the end
  total,         // DBSIZE's count that must have reached the end
  fixed,         // the reply is already known; the results are skipped
};

// A note is a result that carries rendering parameters, so that the gateway keeps no other state
// for the reply. Its first byte says how to render the following results; parameters follow.
enum class Note : char {
  geo_positions = 'p',  // scores -> longitudes and latitudes
  geo_hashes = 'h',     // scores -> geohashes
  geo_distance = 'd',   // two scores -> their distance
  geo_search = 's',     // ranges of a sorted set -> the matching members
  lcs = 'c',            // LCS: two strings
  sorted = 'o',         // SORT: the elements of the key
  repeated = 'r',       // EXISTS: a varint for each key, which says how often it counts
};

struct EncodeContext {
  const ServerContext& server;
  CommandId command;
  model::KeyspaceId keyspace;
  model::Partition partition;
  std::uint32_t database_number;
  codec::RespProtocol protocol;
  const auth::User* user;  // null inside a script, which carries its own permissions
  ScriptCache& scripts;    // this node's script cache
  std::uint64_t random;
  std::size_t value_bytes_max;
  std::int64_t writer;  // writer_of()

  // The approximate log time, for range checks of times. It reads two clocks.
  [[nodiscard]] std::int64_t now_ms() const;
};

// The output of an encoder: operations in `builder` and a Render mode, or an error reply.
class Plan {
 public:
  explicit Plan(codec::CommandBuilder& builder) : builder_(builder) {}

  void add(const codec::Operation& operation) {
    builder_.add(operation);
    ++operations_;
  }
  void render_as(Render render) { render_ = render; }
  // Call before adding the operations that the note applies to. `key` is a key of those operations.
  void add_note(model::KeyspaceId keyspace, base::ByteView key, Note note,
                base::ByteView details = {}) {
    const std::string value = static_cast<char>(note) + std::string(details);
    add({.code = codec::OpCode::note, .keyspace = keyspace, .key = key, .value = value});
    render_ = Render::noted;
  }
  // Rejects the command before it is sent. Always returns false, for `return plan.fail(…)`.
  bool fail(std::string_view error) {
    error_ = error;
    return false;
  }

  [[nodiscard]] Render render() const { return render_; }
  [[nodiscard]] std::uint32_t operations() const { return operations_; }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  codec::CommandBuilder& builder_;
  Render render_ = Render::value;
  std::uint32_t operations_ = 0;
  std::string error_;
};

// False: the plan has an error and nothing was added to the builder.
using EncodeFunction = bool (*)(const EncodeContext&, Arguments, Plan&);

// Reads the results of `operations` operations and writes one reply. Returns false if the results
// are malformed; the contents of the reply are then unspecified.
[[nodiscard]] bool render_reply(Render render, std::uint32_t operations,
                                codec::ResultReader& results, codec::RespWriter& reply);
// Renders the result of one operation, for the modes about types and collections.
[[nodiscard]] bool render_elements(Render render, codec::ResultReader& results,
                                   codec::RespWriter& reply);
// Likewise, for the modes with scores.
[[nodiscard]] bool render_scores(Render render, codec::ResultReader& results,
                                 codec::RespWriter& reply);

// Renders the replies that are computed from the results, with the functions below.
[[nodiscard]] bool render_computed(Render render, std::uint32_t operations,
                                   codec::ResultReader& results, codec::RespWriter& reply);
// DUMP and RESTORE.
[[nodiscard]] bool render_dumped(codec::ResultReader& results, codec::RespWriter& reply);
[[nodiscard]] bool render_restored(Render render, std::uint32_t operations,
                                   codec::ResultReader& results, codec::RespWriter& reply);
// LCS, SORT and geo commands. `details` holds the parameters of the note.
[[nodiscard]] bool render_lcs(base::ByteView details, codec::ResultReader& results,
                              codec::RespWriter& reply);
[[nodiscard]] bool render_sorted(base::ByteView details, codec::ResultReader& results,
                                 codec::RespWriter& reply);
[[nodiscard]] bool render_geo(Note note, base::ByteView details, std::uint32_t operations,
                              codec::ResultReader& results, codec::RespWriter& reply);
// Renders the result of one stream operation.
[[nodiscard]] bool render_streams(Render render, codec::ResultReader& results,
                                  codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
