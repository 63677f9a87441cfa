// Where the keys of a command are and what it does to them, in the terms of Redis 7: proxies and
// clients of Redis Cluster route by it.
//
// Threads: pure functions.
#pragma once

#include "codec/resp/resp_writer.h"
#include "gateway/resp/command_table.h"

namespace ostraka::gateway::resp {

// The ninth item of COMMAND INFO.
void write_key_specs(const CommandSpec& spec, codec::RespWriter& reply);

// The rights that a command needs to one of its keys. A command that only learns about a key, such
// as EXISTS or STRLEN, needs neither.
struct KeyAccess {
  bool reads = false;
  bool writes = false;
};
[[nodiscard]] KeyAccess key_access(const CommandSpec& spec, Arguments args, bool is_first_key);

// Of one key of a whole command, for COMMAND GETKEYSANDFLAGS.
void write_key_flags(const CommandSpec& spec, Arguments args, bool is_first_key,
                     codec::RespWriter& reply);

}  // namespace ostraka::gateway::resp
