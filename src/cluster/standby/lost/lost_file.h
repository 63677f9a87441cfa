// Writes the file of a fenced cluster's lost writes, as JSON lines (docs/formats/lost_writes.md).
//
// The file gets its name only when it is complete and durable, and never replaces another file.
// Threads: one reactor; the file system is used on a pool thread. At most one operation may be in
// flight.
#pragma once

#include "base/result.h"
#include "cluster/standby/roles/host.h"
#include "port/task/task.h"
#include "routing/changes/reader.h"

#include <cstdint>
#include <string>

namespace ostraka::standby {

class LostFile {
 public:
  LostFile(const Host& host, std::uint32_t id_tag) : host_(host), id_tag_(id_tag) {}

  // An event with the ID 0 is part of a keyspace's content, and its line has no ID.
  void add(const std::string& keyspace, changes::Event event);
  // Writes the added lines if they fill the buffer.
  port::Task<base::Status> flush_if_full();
  // Flushes, and names the file `stem`.jsonl, or else `stem`-2.jsonl and so on. Returns its path
  // within the data directory. Without any change there is no file, and the path is empty.
  port::Task<base::Result<std::string>> finish(std::string stem);

  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  port::Task<base::Status> flush();

  const Host& host_;
  const std::uint32_t id_tag_;
  std::string lines_;
  std::uint64_t written_ = 0;
  std::uint64_t changes_ = 0;
};

}  // namespace ostraka::standby
