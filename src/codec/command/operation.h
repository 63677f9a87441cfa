// Operations on keys, and the commands made of them: the language shared by gateways, the log and
// the state machine.
//
// A command is a list of operations that is applied atomically. A gateway encodes it once
// (CommandBuilder), and the same bytes are forwarded to the leader, written to the log and applied.
// Format: docs/formats/command.md.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/op_code.h"
#include "model/ids.h"

#include <cstdint>
#include <string>

namespace ostraka::codec {

[[nodiscard]] constexpr bool is_read(OpCode code) { return static_cast<std::uint8_t>(code) < 100; }
// False for a code that this version does not know. Apply then stops instead of guessing.
[[nodiscard]] bool is_known(std::uint8_t code);

inline constexpr std::uint32_t kSetIfAbsent = 1;      // NX
inline constexpr std::uint32_t kSetIfPresent = 2;     // XX
inline constexpr std::uint32_t kSetGet = 4;           // GET
inline constexpr std::uint32_t kSetKeepTtl = 8;       // KEEPTTL
inline constexpr std::uint32_t kExpireIfNone = 1;     // NX
inline constexpr std::uint32_t kExpireIfSome = 2;     // XX
inline constexpr std::uint32_t kExpireIfGreater = 4;  // GT
inline constexpr std::uint32_t kExpireIfLess = 8;     // LT
inline constexpr std::uint32_t kGetExpireSet = 1;
inline constexpr std::uint32_t kGetExpirePersist = 2;
inline constexpr std::uint32_t kRenameIfAbsent = 1;
inline constexpr std::uint32_t kCopyReplace = 1;
inline constexpr std::uint32_t kCopyMove = 2;  // the source is removed
inline constexpr std::uint32_t kScriptEnded = 1;
inline constexpr std::uint32_t kScriptLockConflict = 2;
inline constexpr std::uint32_t kScriptFollows = 4;
inline constexpr std::uint32_t kScriptCrossShard = 8;  // it has used a key of another shard
inline constexpr std::uint32_t kRefuseAbsent = 16;
inline constexpr std::uint32_t kScanWithValues = 1;
inline constexpr std::uint32_t kScanOfType = 2;  // number2 = DataType; other keys are skipped

// One operation. Every member has an initializer, so that designated initializers may omit it. The
// views point into the encoded command or into the caller's memory.
struct Operation {
  OpCode code = OpCode::touch;
  model::KeyspaceId keyspace = {};
  model::KeyspaceId keyspace2 = {};  // copy only; none = the same
  std::uint32_t flags = 0;
  std::int64_t number = 0;
  std::int64_t number2 = 0;
  std::int64_t expiry_ms = 0;  // ms since 1970 by log time, 0 = none; *_for, *_in: relative
  base::ByteView key = {};
  base::ByteView key2 = {};
  base::ByteView value = {};
};

// Builds one encoded command in a string that it owns; take() hands it over.
class CommandBuilder {
 public:
  // A command with only reads is a read command, and any other is a write command. Reads within a
  // write command see the writes before them.
  void add(const Operation& operation);
  // Appends the operations of a well-formed command without decoding them, so is_read_only()
  // ignores them. Call only after add().
  void add_all(base::ByteView command);
  [[nodiscard]] std::size_t operation_count() const { return count_; }
  [[nodiscard]] bool is_read_only() const { return read_only_; }
  [[nodiscard]] std::size_t bytes() const { return body_.size(); }
  // The encoded command; the builder is empty afterwards.
  [[nodiscard]] std::string take();

 private:
  std::string body_;
  std::uint32_t count_ = 0;
  bool read_only_ = true;
};

// The keyspace of the first operation, in constant time. None if the command is empty.
[[nodiscard]] model::KeyspaceId first_keyspace(base::ByteView command);

// Judges by the command's first bytes.
[[nodiscard]] constexpr bool has_one_operation(base::ByteView command) {
  return command.size() > 1 && command[1] == 1;
}

// Whether the command consists of only this operation, judging by its first bytes.
[[nodiscard]] constexpr bool is_only(base::ByteView command, OpCode code) {
  return command.size() > 2 && has_one_operation(command) &&
         static_cast<std::uint8_t>(command[2]) == static_cast<std::uint8_t>(code);
}

// True if the command cannot make the data grow: it has only deletes, checks and reads.
[[nodiscard]] bool only_removes(base::ByteView command);

// Iterates over an encoded command. Malformed input gives an error; it never reads beyond the view.
class CommandReader {
 public:
  explicit CommandReader(base::ByteView encoded);
  [[nodiscard]] std::uint32_t operation_count() const { return count_; }
  // The next operation; false at the end. Errors: malformed, format_unknown (an unknown code or
  // version).
  [[nodiscard]] base::Result<bool> next(Operation& operation);

 private:
  base::Reader in_;
  std::uint32_t count_ = 0;
  std::uint32_t given_ = 0;
  bool version_known_ = false;
};

}  // namespace ostraka::codec
