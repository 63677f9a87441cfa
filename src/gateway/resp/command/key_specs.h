// Redis 7 key specifications: where a command's keys are and how it accesses them. Proxies and
// Redis Cluster clients use them for routing.
//
// Threads: pure functions.
#pragma once

#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"

namespace ostraka::gateway::resp {

// The ninth item of COMMAND INFO.
void write_key_specs(const CommandSpec& spec, codec::RespWriter& reply);

// The permissions that a command needs for one of its keys. A command that reads only metadata,
// such as EXISTS or STRLEN, needs neither.
struct KeyAccess {
  bool reads = false;
  bool writes = false;
};
[[nodiscard]] KeyAccess key_access(const CommandSpec& spec, Arguments args, bool is_first_key);

// Writes the flags of one key of a complete command, for COMMAND GETKEYSANDFLAGS.
void write_key_flags(const CommandSpec& spec, Arguments args, bool is_first_key,
                     codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
