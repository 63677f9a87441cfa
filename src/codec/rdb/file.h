// A streaming reader and writer for Redis' RDB files.
//
// Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/rdb/encoding.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::rdb {

// The type byte of a value that belongs to a module, in every dialect.
inline constexpr std::uint8_t kModuleValueForm = 7;

struct FileItem {
  enum class Kind : std::uint8_t { key, library };
  Kind kind = Kind::key;
  std::uint64_t database = 0;
  std::string key = {};
  std::optional<std::int64_t> expires_ms = {};  // Unix time
  std::uint8_t form = 0;                        // the RDB type byte
  base::ByteView value = {};                    // the bytes after the type byte, for read_value()
  std::string code = {};                        // source of a function library
  Dialect dialect = Dialect::redis;             // determines the meaning of `form`
};

class FileReader {
 public:
  // `file` outlives the reader. The file's checksum is verified only if `compares` is set.
  FileReader(base::ByteView file, bool compares);

  // Reports and skips the keys whose values belong to a module, instead of failing at the first.
  using OnModuleValue = std::function<void(const FileItem& key, const std::string& type)>;
  void skip_module_values(OnModuleValue on_skipped) { on_module_value_ = std::move(on_skipped); }

  // The next item, or none at the end. Errors: malformed, format_unknown; both give the offset.
  [[nodiscard]] base::Result<std::optional<FileItem>> next();
  // Bytes consumed. At the end this is the size of the dump, which commands may follow.
  [[nodiscard]] std::uint64_t offset() const { return file_.size() - in_.remaining(); }
  // The database that replicated commands after this dump use until their first SELECT. Valid at
  // the end of the file.
  [[nodiscard]] std::uint64_t database_of_commands() const { return database_of_commands_; }
  // The modules whose auxiliary data, which belongs to no key, was skipped so far.
  [[nodiscard]] const std::set<std::string>& skipped_modules() const { return skipped_modules_; }

 private:
  [[nodiscard]] base::Status begin();
  // Skips a metadata record between keys. Returns false if `mark` is not such an opcode.
  [[nodiscard]] bool skip(std::uint8_t mark);
  void read_note();
  void skip_slot_import();
  void skip_module();
  void skip_module_fields();
  void skip_lengths(int count);
  // None if the key is skipped.
  [[nodiscard]] base::Result<std::optional<FileItem>> read_key(std::uint8_t form);
  [[nodiscard]] base::Status compare();
  [[nodiscard]] base::Error error(base::ErrorCode code, std::string_view what) const;
  [[nodiscard]] std::string string();

  base::ByteView file_;
  base::Reader in_;
  bool compares_;
  bool has_begun_ = false;
  bool has_checksum_ = true;
  std::uint64_t at_ = 0;  // offset of the item being read
  Dialect dialect_ = Dialect::redis;
  std::uint64_t database_ = 0;
  std::uint64_t database_of_commands_ = 0;
  std::optional<std::int64_t> expires_ms_;
  std::set<std::string> skipped_modules_;
  OnModuleValue on_module_value_;
};

// Receives keys whose values may arrive in several parts.
class KeySink {
 public:
  KeySink() = default;
  KeySink(const KeySink&) = delete;
  KeySink& operator=(const KeySink&) = delete;
  virtual ~KeySink() = default;

  // The keys of one database must be consecutive; databases may come in any order. Uses the Redis
  // dialect.
  [[nodiscard]] virtual base::Status add_key(const FileItem& key) = 0;
  // Appends to the last key's value.
  [[nodiscard]] virtual base::Status add_to_value(base::ByteView bytes) = 0;
};

class FileWriter final : public KeySink {
 public:
  using Write = std::function<base::Status(base::ByteView)>;
  explicit FileWriter(Write write) : write_(std::move(write)) {}

  [[nodiscard]] base::Status add_key(const FileItem& key) override;
  [[nodiscard]] base::Status add_to_value(base::ByteView bytes) override { return write(bytes); }
  // Writes an auxiliary field. Readers ignore unknown names.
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
