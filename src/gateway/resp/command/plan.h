// A command turned into operations, and how its results become a reply.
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

// How the results of a command's operations are shown.
enum class Render : std::uint8_t {
  value,          // one result as it is
  reply,          // bytes that are the reply
  sum,            // the integers of all operations added
  list,           // an array of all results
  all_ok,         // +OK when every operation went well
  set_if_absent,  // ok -> 1, nil -> 0
  all_if_absent,  // MSETNX: 1, or 0 when its guard did not hold
  type,           // integer 1 -> string, 0 -> none
  type_name,      // DataType or nil -> its name
  map,            // an array of names and values
  set,            // an array
  pairs,          // an array of names and values; RESP3: of pairs
  element_page,   // of HSCAN: cursor, array
  // HSCAN with a bad option: integer above 0 -> the error, 0 -> an empty page
  scan_syntax_error,
  scan_not_integer,
  score,              // the bytes of a score, or nil
  scores,             // an array of them
  scored,             // an array of members and scores; RESP3: of pairs
  scored_one,         // the same, of one member: without pairs
  scored_page,        // of ZSCAN: cursor, array
  scored_of_key,      // of ZMPOP: key, members and scores
  scored_one_of_key,  // of BZPOPMIN: key, member, score
  popped,             // an array, or nil -> the null array
  popped_one,         // of BLPOP: key, item; nil -> the null array
  list_set,           // ok; nil -> the index is out of range
  list_set_refused,   // LSET with a bad index: length -> the error that the key deserves
  // Of streams (codec/command/operation.h); where Redis has an array, nil is a null array
  stream,            // entries, what is pending, what was claimed
  stream_read,       // keys and their entries
  stream_group,      // of XGROUP
  stream_info,       // of XINFO STREAM, with FULL too
  stream_groups,     // of XINFO GROUPS
  stream_consumers,  // of XINFO CONSUMERS
  noted,             // the first result is a note that says how (Note)
  dumped,            // of DUMP: the value read as each type
  restored,          // of RESTORE
  replaced,          // of RESTORE, a stream in place of what was there
  cardinality,       // how many registers have each rank -> the estimate of PFCOUNT
  encoding,          // bytes, or the encoding itself and then bytes -> that Redis would choose
  refcount,          // bytes -> the count that Redis would show
  idle_time,         // integer 1 -> 0, 0 -> nil
  access_frequency,  // integer 1 -> error, 0 -> nil
  too_long,          // SETRANGE far behind the end: integer -> the error
  // GETEX with a bad time: bytes -> the error, nil -> nil
  not_integer_if_present,
  bad_expiry_if_present,
  time_left_s,   // deadline, log time -> seconds
  time_left_ms,  // deadline, log time -> milliseconds
  expiry_s,      // deadline -> seconds since 1970
  keys,          // the keys of one scan that must have reached the end
  total,         // DBSIZE's count that must have reached the end
  fixed,         // the reply is known; the results are passed over
};

// What becomes of the results behind a note. It is the note's first byte; what else the reply needs
// to know follows.
enum class Note : char {
  geo_positions = 'p',  // scores -> longitudes and latitudes
  geo_hashes = 'h',     // scores -> geohashes
  geo_distance = 'd',   // two scores -> their distance
  geo_search = 's',     // ranges of a sorted set -> what lies there
  lcs = 'c',            // of LCS: two strings
  sorted = 'o',         // of SORT: the elements of the key
};

struct EncodeContext {
  const ServerContext& server;
  CommandId command;
  model::KeyspaceId keyspace;
  model::Partition partition;
  std::uint32_t database_number;
  codec::RespProtocol protocol;
  const auth::User* user;  // null: a script, whose rights are its own
  ScriptCache& scripts;    // that this node has seen
  std::int64_t now_ms;     // log time, about; whether a time from now is in range
  std::uint64_t random;
  std::size_t value_bytes_max;
  std::int64_t writer;  // writer_of()
};

// Filled by an encoder: operations into `builder`, and how to render; or an error reply.
class Plan {
 public:
  explicit Plan(codec::CommandBuilder& builder) : builder_(builder) {}

  void add(const codec::Operation& operation) {
    builder_.add(operation);
    ++operations_;
  }
  void render_as(Render render) { render_ = render; }
  // Before the operations whose results the note is about. `key` is one of theirs.
  void add_note(model::KeyspaceId keyspace, base::ByteView key, Note note,
                base::ByteView details = {}) {
    const std::string value = static_cast<char>(note) + std::string(details);
    add({.code = codec::OpCode::note, .keyspace = keyspace, .key = key, .value = value});
    render_ = Render::noted;
  }
  // The command is refused before it is sent; always false, for `return plan.fail(…)`.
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

// Reads the results of `operations` operations and writes one reply. False when the results are not
// what the operations can give (nothing is promised of the reply then).
[[nodiscard]] bool render_reply(Render render, std::uint32_t operations,
                                codec::ResultReader& results, codec::RespWriter& reply);
// The same of one operation, for the ways that are about types and collections.
[[nodiscard]] bool render_elements(Render render, codec::ResultReader& results,
                                   codec::RespWriter& reply);
// And for those with scores.
[[nodiscard]] bool render_scores(Render render, codec::ResultReader& results,
                                 codec::RespWriter& reply);

// Replies that are computed of what the operations gave, and its parts.
[[nodiscard]] bool render_computed(Render render, std::uint32_t operations,
                                   codec::ResultReader& results, codec::RespWriter& reply);
// Of DUMP and RESTORE.
[[nodiscard]] bool render_dumped(codec::ResultReader& results, codec::RespWriter& reply);
[[nodiscard]] bool render_restored(Render render, std::uint32_t operations,
                                   codec::ResultReader& results, codec::RespWriter& reply);
// Of LCS, SORT and places, with the details of the note.
[[nodiscard]] bool render_lcs(base::ByteView details, codec::ResultReader& results,
                              codec::RespWriter& reply);
[[nodiscard]] bool render_sorted(base::ByteView details, codec::ResultReader& results,
                                 codec::RespWriter& reply);
[[nodiscard]] bool render_geo(Note note, base::ByteView details, std::uint32_t operations,
                              codec::ResultReader& results, codec::RespWriter& reply);
// And for streams.
[[nodiscard]] bool render_streams(Render render, codec::ResultReader& results,
                                  codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
