// Writes the file of a fenced cluster's lost writes, as JSON lines (docs/formats/lost_writes.md).
//
// The file gets its name only when it is complete and durable, and never replaces another file.
// Threads: one reactor; the file system is used on a pool thread. At most one operation may be in
// flight. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/standby/roles/host.h"
#include "routing/changes/reader.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace ostraka::standby {

class LostFile {
 public:
  using OnDone = std::move_only_function<void(base::Status)>;

  explicit LostFile(const Host& host) : host_(host) {}

  // An event with the ID 0 is part of a keyspace's content, and its line has no ID.
  void add(const std::string& keyspace, const changes::Event& event);
  // The caller should flush() before it adds more.
  [[nodiscard]] bool is_full() const;
  void flush(OnDone done);
  // Flushes, and names the file `stem`.jsonl, or else `stem`-2.jsonl and so on. Without any change
  // there is no file.
  void finish(std::string stem, OnDone done);

  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // Relative to the data directory; empty until finish() has created the file.
  [[nodiscard]] const std::string& path() const { return *path_; }

 private:
  void run(std::move_only_function<base::Status()> job, OnDone done);

  const Host& host_;
  std::string lines_;
  std::uint64_t written_ = 0;
  std::uint64_t changes_ = 0;
  std::shared_ptr<std::string> path_ = std::make_shared<std::string>();
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::standby
