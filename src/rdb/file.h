// Redis' file dump.rdb: read piece by piece, and written.
//
// Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "rdb/encoding.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace ostraka::rdb {

struct FileItem {
  enum class Kind : std::uint8_t { key, library };
  Kind kind = Kind::key;
  std::uint64_t database = 0;
  std::string key = {};
  std::optional<std::int64_t> expires_ms = {};  // since 1970
  std::uint8_t form = 0;                        // and
  base::ByteView value = {};                    // what stands behind it, as read_value() takes them
  std::string code = {};                        // of a library of functions
  Dialect dialect = Dialect::redis;             // of the form
};

class FileReader {
 public:
  // `file` outlives this. The checksum of the whole is compared only if it is asked for.
  FileReader(base::ByteView file, bool compares);

  // The next one, nothing at the end. Errors: malformed, format_unknown; both name the place.
  [[nodiscard]] base::Result<std::optional<FileItem>> next();
  // How far this has come. At the end: the size of the dump, which commands may follow.
  [[nodiscard]] std::uint64_t offset() const { return file_.size() - in_.remaining(); }
  // Where the commands that a server sends behind this dump write until their first SELECT. Known
  // at the end.
  [[nodiscard]] std::uint64_t database_of_commands() const { return database_of_commands_; }
  // The modules whose auxiliary data, which belongs to no key, was skipped so far.
  [[nodiscard]] const std::set<std::string>& skipped_modules() const { return skipped_modules_; }

 private:
  [[nodiscard]] base::Status begin();
  // What stands between keys. False: this mark is none of it.
  [[nodiscard]] bool skip(std::uint8_t mark);
  void read_note();
  void skip_slot_import();
  void skip_module();
  void skip_lengths(int count);
  // Nothing: the collection is empty.
  [[nodiscard]] base::Result<std::optional<FileItem>> read_key(std::uint8_t form);
  [[nodiscard]] base::Status compare();
  [[nodiscard]] base::Error error(base::ErrorCode code, std::string_view what) const;
  [[nodiscard]] std::string string();

  base::ByteView file_;
  base::Reader in_;
  bool compares_;
  bool has_begun_ = false;
  bool has_checksum_ = true;
  std::uint64_t at_ = 0;  // the piece that is being read begins there
  Dialect dialect_ = Dialect::redis;
  std::uint64_t database_ = 0;
  std::uint64_t database_of_commands_ = 0;
  std::optional<std::int64_t> expires_ms_;
  std::set<std::string> skipped_modules_;
};

// Takes keys whose values may come in parts.
class KeySink {
 public:
  KeySink() = default;
  KeySink(const KeySink&) = delete;
  KeySink& operator=(const KeySink&) = delete;
  virtual ~KeySink() = default;

  // Keys of a database one after the other, databases in any order. In the dialect of Redis.
  [[nodiscard]] virtual base::Status add_key(const FileItem& key) = 0;
  // More of the last key's value.
  [[nodiscard]] virtual base::Status add_to_value(base::ByteView bytes) = 0;
};

class FileWriter final : public KeySink {
 public:
  using Write = std::function<base::Status(base::ByteView)>;
  explicit FileWriter(Write write) : write_(std::move(write)) {}

  [[nodiscard]] base::Status add_key(const FileItem& key) override;
  [[nodiscard]] base::Status add_to_value(base::ByteView bytes) override { return write(bytes); }
  // Readers pass over names that they do not know.
  [[nodiscard]] base::Status add_note(base::ByteView name, base::ByteView value);
  [[nodiscard]] base::Status add_library(base::ByteView code);
  [[nodiscard]] base::Status finish();

 private:
  [[nodiscard]] base::Status write(base::ByteView bytes);
  [[nodiscard]] base::Status begin();

  Write write_;
  std::uint64_t checksum_ = 0;
  bool has_begun_ = false;
  std::optional<std::uint64_t> database_;
};

}  // namespace ostraka::rdb
