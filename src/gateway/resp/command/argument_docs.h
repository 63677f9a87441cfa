// The syntax notation of commands.def as a tree, for COMMAND DOCS.
#pragma once

#include "codec/resp/resp_writer.h"

#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

struct ArgumentDoc {
  enum class Kind : std::uint8_t { value, token, one_of, block };
  Kind kind = Kind::value;
  std::string name = {};   // lower case
  std::string token = {};  // the literal before the value, or the token itself
  bool optional = false;
  bool multiple = false;
  std::vector<ArgumentDoc> parts = {};  // one_of, block
};

// The notation is compiled in, so malformed text aborts the process.
[[nodiscard]] std::vector<ArgumentDoc> parse_arguments(std::string_view notation);
// The "arguments" array of COMMAND DOCS.
void write_arguments(const std::vector<ArgumentDoc>& arguments, codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
