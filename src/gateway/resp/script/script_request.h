// The request that the connected node sends to the leader: a script, or a transaction that contains
// scripts. It is the value of the run_script operation; see docs/formats/script.md.
//
// Threads: values. Views point into the encoded request.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/connection/client_state.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct ScriptStep {
  SelectedDatabase database;
  bool is_script = false;
  bool is_read_only = false;  // a script that must not write
  bool is_function = false;   // FCALL: `text` is the name of the function
  base::ByteView text = {};   // the script, as passed to the interpreter
  base::ByteView digest = {};
  std::size_t keys = 0;                   // for a script: how many of `args` are keys
  std::vector<base::ByteView> args = {};  // a command, or a script's keys and arguments

  [[nodiscard]] std::span<const base::ByteView> key_arguments() const {
    return std::span(args).first(keys);
  }
  [[nodiscard]] std::span<const base::ByteView> script_arguments() const {
    return std::span(args).subspan(keys);
  }
};

struct ScriptWatch {
  model::KeyspaceId keyspace;
  std::int64_t version = 0;
  base::ByteView key = {};
};

// Makes the only step of a request run once for as long as the key lives.
struct IdempotencyKey {
  base::ByteView key = {};
  std::uint32_t seconds = 0;
};

struct ScriptRequest {
  codec::RespProtocol protocol = codec::RespProtocol::resp2;
  bool has_one_database = false;  // a Redis Cluster address: SELECT is not allowed
  // A keyspace address: the database of the steps is the only one, and is known as 0.
  bool is_from_keyspace_address = false;
  // If true, the answer has the format of script_answer.h; otherwise it is the reply itself.
  bool is_transaction = false;
  // The permissions of the client's user (permissions_of()), which apply to the commands that
  // scripts call. Empty means all permissions.
  base::ByteView permissions = {};
  std::optional<IdempotencyKey> once = {};
  std::vector<ScriptWatch> watched = {};
  std::vector<ScriptStep> steps = {};
};

[[nodiscard]] std::string encode_script_request(const ScriptRequest& request);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ScriptRequest> decode_script_request(base::ByteView encoded);

}  // namespace ostraka::gateway::resp
