// The bodies of forward_request and forward_reply frames. Formats: docs/formats/forward_frame.md.
//
// Threads: values. Errors of reading: malformed.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "model/ids.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::router {

// Numbers are on the wire: never re-used.
enum class RequestKind : std::uint8_t {
  commands = 1,
  reads = 2,
  register_session = 3,
  bounded_reads = 4,  // of the copy there, whoever leads; from cluster version 3 on
  waits = 5,          // wait_frames.h; from cluster version 3 on
};
enum class ReplyKind : std::uint8_t {
  result = 1,
  refused = 2,
  read_result = 3,
  lost = 4,           // replies were lost before this one: what is unanswered is to be asked again
  turn = 5,           // of a waiter
  unknown_shard = 6,  // here: who waits is to be told again
  other_type = 7,     // as turn: the key that the waiter came for has another type
};
[[nodiscard]] constexpr bool is_wakeup(ReplyKind kind) {
  return kind == ReplyKind::turn || kind == ReplyKind::other_type;
}

struct CommandsHeader {
  model::SessionId session;
  model::Serial first_serial;
  model::Serial acknowledged;
};

// Appends the start of a request; the caller then appends each command with its length.
void begin_commands(std::string& out, const CommandsHeader& header);
void begin_reads(std::string& out);
void add_read(std::string& out, std::uint64_t id, base::ByteView command);
void begin_bounded_reads(std::string& out);
void add_bounded_read(std::string& out, std::uint64_t id, base::Duration max_staleness,
                      base::ByteView command);
void encode_register(std::string& out, model::SessionId session);
// Empties a frame that was sent. The room of an unusually large one is given back.
void end_frame(std::string& frame);

// A decoded request. Views point into the frame.
struct ForwardedRead {
  std::uint64_t id = 0;
  base::ByteView command;
  base::Duration max_staleness = {};  // bounded_reads
};
struct ForwardRequest {
  RequestKind kind = RequestKind::commands;
  CommandsHeader header;                 // commands; register_session uses header.session
  std::vector<base::ByteView> commands;  // commands
  std::vector<ForwardedRead> reads;      // reads, bounded_reads
};
// Whether it is read by wait_frames.h.
[[nodiscard]] inline bool is_wait_request(base::ByteView body) {
  return body.starts_with(static_cast<char>(RequestKind::waits));
}
// Fills `request`, reusing its capacity.
[[nodiscard]] base::Status decode_request(base::ByteView body, ForwardRequest& request);

// One record of a reply frame; a frame is a sequence of them.
struct ReplyRecord {
  ReplyKind kind = ReplyKind::result;
  model::SessionId session = {};  // result, refused
  std::uint64_t number = 0;       // serial, first serial, id of the read, or number of the waiter
  std::uint32_t count = 0;        // refused; turn: which key
  std::uint16_t error = 0;        // 0 = success; else a number of the error table
  base::ByteView results = {};    // result, read_result
};
void encode_reply(std::string& out, const ReplyRecord& record);
// The next record; false at the end of the frame.
[[nodiscard]] base::Result<bool> next_reply(base::Reader& in, ReplyRecord& record);

// The error that a number of a reply stands for; a number of a later version is unknown_outcome.
[[nodiscard]] base::Error error_from(std::uint16_t number);

}  // namespace ostraka::router
