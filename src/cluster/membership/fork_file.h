// The file FORK, which every node of a cluster made by `ostraka fork` has, nodes that joined later
// included. Whatever a cluster owns outside its directories is marked with its fork ID, so a fork
// can tell what belongs to its original. The cluster ID cannot serve for that, because `ostraka
// recover` changes it too. Format: docs/formats/data_directory.md.
//
// Threads: blocking; at startup only. The file does not change while a node has an identity.
#pragma once

#include "base/bytes.h"
#include "base/hash.h"
#include "base/result.h"
#include "port/file_system.h"

#include <cstdint>
#include <string>

namespace ostraka::cluster {

inline constexpr const char* kForkFile = "FORK";

struct Fork {
  std::uint64_t id = 0;  // 0: the cluster was never forked
  std::string name = {};
};

[[nodiscard]] inline std::string encode_fork(const Fork& fork) {
  std::string contents;
  base::Writer out(contents);
  out.u16(1);
  out.u64(fork.id);
  out.bytes(fork.name);
  out.u64(base::hash64(contents));
  return contents;
}

[[nodiscard]] inline base::Result<Fork> decode_fork(base::ByteView contents) {
  base::Reader in(contents);
  if (in.u16() > 1) {
    return base::fail(base::ErrorCode::format_unknown, "file 'FORK'");
  }
  Fork fork{.id = in.u64(), .name = std::string(in.bytes())};
  if (contents != encode_fork(fork)) {
    return base::fail(base::ErrorCode::corruption, "file 'FORK': the checksum is wrong");
  }
  return fork;
}

// Errors: corruption, format_unknown, too_large, io_error.
[[nodiscard]] inline base::Result<Fork> read_fork(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool exists, files.exists(kForkFile));
  if (!exists) {
    return Fork();
  }
  OSTRAKA_ASSIGN(const std::string contents, port::read_whole_file(files, kForkFile, 4096));
  return decode_fork(contents);
}

}  // namespace ostraka::cluster
