// Redis' append-only file: the manifest of Redis 7, and the commands in each file.
//
// Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/resp/resp_parser.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::rdb {

// The file names of a manifest in loading order: the base, if there is one, then the incremental
// files. History files are left out. Errors: malformed, with the line.
[[nodiscard]] base::Result<std::vector<std::string>> parse_aof_manifest(base::ByteView text);

// Whether the bytes begin with a command or an annotation, and not with a snapshot.
[[nodiscard]] bool begins_with_commands(base::ByteView file);

// A server logs and replicates commands that are longer than a client may send.
inline constexpr codec::RespLimits kLoggedCommandLimits = {
    .arguments_max = std::numeric_limits<std::uint32_t>::max(),
    .bulk_bytes_max = std::size_t{1} << 32U,
    .request_bytes_max = std::size_t{1} << 33U};

// Valid until the next call of AofReader::next().
struct AofCommand {
  std::span<const base::ByteView> words;  // at least one
  base::ByteView bytes;
};

class AofReader {
 public:
  // `file` outlives this. The commands begin at `offset`, after the RDB preamble if there is one.
  AofReader(base::ByteView file, std::size_t offset) : file_(file), offset_(offset) {}

  // The next command, or nothing at the end. Annotations are skipped. Errors: malformed, with the
  // offset; also if the file ends inside a command or a transaction.
  [[nodiscard]] base::Result<std::optional<AofCommand>> next();
  [[nodiscard]] std::size_t offset() const { return offset_; }

 private:
  [[nodiscard]] std::unexpected<base::Error> damaged(const std::string& what) const;

  base::ByteView file_;
  std::size_t offset_;
  codec::RespRequestParser parser_{kLoggedCommandLimits};
  bool in_transaction_ = false;
};

}  // namespace ostraka::rdb
