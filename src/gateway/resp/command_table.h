// The table of Redis commands (commands.def) and the properties derived from it.
//
// Constant data; threads: any.
#pragma once

#include "base/bytes.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

enum class CommandId : std::uint16_t {
#define C(id, ...) id,
#include "gateway/resp/commands.def"
#undef C
};

// Where a command is executed; commands.def explains the values.
enum class Scope : std::uint8_t { local, single, atomic_multi, fan_out };

struct CommandSpec {
  CommandId id;
  std::string_view name;  // lower case; "container|subcommand"
  int arity;
  std::string_view flags;
  int first_key;
  int last_key;
  int key_step;
  Scope scope;
  std::string_view since;
  std::string_view group;
  std::string_view summary;
  std::string_view complexity;
  std::string_view arguments;
};

using Arguments = std::span<const base::ByteView>;

inline constexpr std::size_t kCommandCount = 0
#define C(id, ...) +1
#include "gateway/resp/commands.def"
#undef C
    ;

// All rows in file order; a container precedes its subcommands.
[[nodiscard]] std::span<const CommandSpec> all_commands();
[[nodiscard]] const CommandSpec& spec_of(CommandId id);
// Case-insensitive lookup; null if unknown. Subcommands are named "container|name".
[[nodiscard]] const CommandSpec* find_command(base::ByteView name);
[[nodiscard]] const CommandSpec* find_subcommand(const CommandSpec& container, base::ByteView name);
// The command or subcommand that a request names; null if there is none.
[[nodiscard]] const CommandSpec* resolve_command(Arguments args);
[[nodiscard]] bool is_container(const CommandSpec& spec);
[[nodiscard]] bool is_subcommand(const CommandSpec& spec);
[[nodiscard]] std::span<const CommandSpec> subcommands_of(const CommandSpec& container);

// Whether a space-separated list contains the word.
[[nodiscard]] constexpr bool has_word(std::string_view args, std::string_view word) {
  std::size_t at = 0;
  while (at < args.size()) {
    const std::size_t end = std::min(args.find(' ', at), args.size());
    if (args.substr(at, end - at) == word) {
      return true;
    }
    at = end + 1;
  }
  return false;
}

// True when the word is among the flags.
[[nodiscard]] bool has_flag(const CommandSpec& spec, std::string_view flag);
// Constant time, for dispatch.
[[nodiscard]] bool is_read(CommandId id);
[[nodiscard]] bool is_write(CommandId id);
[[nodiscard]] bool is_cheap(CommandId id);     // SET and Redis' `fast` commands
[[nodiscard]] bool runs_script(CommandId id);  // EVAL and the like
// Whether the command counts towards its keyspace. Replication and backups do not.
[[nodiscard]] bool is_keyspace_work(const CommandSpec& spec);
// A transaction waits only before it begins: a throttled holder of a lock would block others.
[[nodiscard]] bool may_be_throttled(const CommandSpec& spec);
// Conservative: whether a script writes is known only after it has run.
[[nodiscard]] inline bool may_write(CommandId id) { return is_write(id) || runs_script(id); }
[[nodiscard]] bool is_allowed_unauthenticated(CommandId id);
// True for commands on hashes, sets, other collections and channels, which require
// model::kClusterVersionCollections.
[[nodiscard]] bool requires_collections_version(CommandId id);
// Whether all keys of the command must be in one shard of a sharded database: true for a write, and
// for a read that combines the values of its keys.
[[nodiscard]] bool needs_same_shard(CommandId id);
[[nodiscard]] bool arity_matches(const CommandSpec& spec, std::size_t arguments);

// The Redis flags in the flags column, and the ACL categories ("@read") in the order in which Redis
// lists them.
[[nodiscard]] std::vector<std::string_view> flags_of(const CommandSpec& spec);
[[nodiscard]] std::span<const std::string_view> all_categories();
[[nodiscard]] std::vector<std::string_view> categories_of(const CommandSpec& spec);
// The positions of the keys in a command whose arity matches; no keys if `numkeys` is invalid.
struct KeyPositions {
  std::size_t first = 0;  // 0: no keys
  std::size_t last = 0;
  std::size_t step = 1;
  bool numkeys_after_first = false;  // ZUNIONSTORE: `numkeys` follows the first key

  [[nodiscard]] std::size_t next(std::size_t at) const {
    return at + step + (numkeys_after_first && at == first ? 1 : 0);
  }
};
[[nodiscard]] KeyPositions key_positions(const CommandSpec& spec, Arguments args);
[[nodiscard]] bool has_keys(const CommandSpec& spec);

// ASCII only, as Redis does.
[[nodiscard]] bool equals_ignoring_case(base::ByteView a, base::ByteView b);

}  // namespace ostraka::gateway::resp
