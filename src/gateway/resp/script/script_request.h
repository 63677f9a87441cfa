// What the connected node sends to the leader: a script, or a transaction with scripts among its
// commands. It is the value of the operation run_script; docs/formats/script.md.
//
// Threads: values. Views point into what was encoded.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/resp/resp_writer.h"
#include "gateway/resp/connection/client_state.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {

struct ScriptStep {
  SelectedDatabase database;
  bool is_script = false;
  bool is_read_only = false;  // a script that must not write
  bool is_function = false;   // a script that is called by its name, which is the text
  base::ByteView text = {};   // of a script, as the interpreter gets it
  base::ByteView digest = {};
  std::size_t keys = 0;                   // of a script: how many of the words are keys
  std::vector<base::ByteView> args = {};  // of a command, or keys and arguments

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

struct ScriptRequest {
  codec::RespProtocol protocol = codec::RespProtocol::resp2;
  bool has_one_database = false;  // the address speaks Redis Cluster: no SELECT
  // The answer of a transaction is that of write_transaction_answer(), else the reply itself.
  bool is_transaction = false;
  // Of the client's user, for what scripts call: permissions_of(). Empty: they may call everything.
  base::ByteView permissions = {};
  std::vector<ScriptWatch> watched = {};
  std::vector<ScriptStep> steps = {};
};

[[nodiscard]] std::string encode_script_request(const ScriptRequest& request);
// Errors: malformed, format_unknown.
[[nodiscard]] base::Result<ScriptRequest> decode_script_request(base::ByteView encoded);

}  // namespace ostraka::gateway::resp
