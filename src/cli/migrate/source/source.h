// The input of an import: snapshots, and the append-only commands that follow them.
//
// Threads: one.
#pragma once

#include "base/bytes.h"
#include "cli/migrate/dump/dump_file.h"

#include <cstddef>
#include <string>
#include <vector>

namespace ostraka::migrate {

// One file, or the dump of one server.
struct SourcePart {
  std::string name;  // for messages; never with a password
  DumpFile file;     // keeps `bytes` mapped
  base::ByteView bytes = {};
  bool has_snapshot = true;
  std::size_t commands_at = 0;  // commands run from here to the end; set by survey_source()
};

// Several parts are either the masters of a Redis Cluster, or the files of one append-only file.
using SourceParts = std::vector<SourcePart>;

}  // namespace ostraka::migrate
