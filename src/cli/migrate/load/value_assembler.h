// Reassembles values that arrive in chunks. A large value is buffered in an unlinked temporary
// file.
//
// Threads: one.
#pragma once

#include "cli/migrate/dump/dump_file.h"
#include "codec/rdb/file.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::migrate {

class ValueAssembler final : public rdb::KeySink {
 public:
  using OnKey = std::function<base::Status(const rdb::FileItem&)>;
  // If `spool_folder` is empty, every value stays in memory.
  ValueAssembler(std::string spool_folder, OnKey on_key)
      : spool_folder_(std::move(spool_folder)), on_key_(std::move(on_key)) {}

  [[nodiscard]] base::Status add_key(const rdb::FileItem& key) override;
  [[nodiscard]] base::Status add_to_value(base::ByteView bytes) override;
  // Completes the current key and passes it on.
  [[nodiscard]] base::Status end_key();

 private:
  std::string spool_folder_;
  OnKey on_key_;
  std::optional<rdb::FileItem> key_;
  std::string value_;
  std::optional<DumpFile> spool_;  // if set, holds the value instead of value_
};

}  // namespace ostraka::migrate
