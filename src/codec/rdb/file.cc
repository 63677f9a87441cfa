#include "codec/rdb/file.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/value.h"
#include "codec/resp/resp_number.h"

#include <charconv>
#include <limits>
#include <utility>

namespace ostraka::rdb {
namespace {

constexpr std::string_view kMagic = "REDIS";
constexpr std::string_view kMagicOfValkey = "VALKEY";
constexpr std::size_t kHeadBytes = 9;  // the magic string and the version digits
constexpr unsigned kVersionOldest = 1;
constexpr unsigned kVersionWithChecksum = 5;
constexpr std::size_t kStringMax = std::numeric_limits<std::size_t>::max();

// Opcodes of the records between keys.
constexpr std::uint8_t kSlotImport = 243;       // of Valkey
constexpr std::uint8_t kModuleDataOfKey = 243;  // of Redis
constexpr std::uint8_t kSlot = 244;
constexpr std::uint8_t kLibrary = 245;
constexpr std::uint8_t kLibraryOfCandidate = 246;  // Redis 7.0 release candidates
constexpr std::uint8_t kModule = 247;
constexpr std::uint8_t kIdle = 248;
constexpr std::uint8_t kFrequency = 249;
constexpr std::uint8_t kNote = 250;
constexpr std::uint8_t kSizes = 251;
constexpr std::uint8_t kExpiresMs = 252;
constexpr std::uint8_t kExpires = 253;
constexpr std::uint8_t kDatabase = 254;
constexpr std::uint8_t kEnd = 255;

class ItemCounter final : public Visitor {
 public:
  std::uint64_t items = 0;

 private:
  void on_item(std::string /*item*/) override { ++items; }
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(StreamEntry /*entry*/) override {}
  void on_stream(StreamState /*state*/) override {}
};

// Nine characters of six bits each, then ten bits for the version of the module's encoding.
std::string module_name(std::uint64_t id) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (unsigned shift = 58; shift >= 10; shift -= 6) {
    name.push_back(kAlphabet[id >> shift & 0x3fU]);
  }
  return name;
}

}  // namespace

FileReader::FileReader(base::ByteView file, bool compares)
    : file_(file), in_(file), compares_(compares) {}

base::Error FileReader::error(base::ErrorCode code, std::string_view what) const {
  return {code, std::string(what) + ", at byte " + std::to_string(at_) + " of " +
                    std::to_string(file_.size())};
}

std::string FileReader::string() {
  std::optional<std::string> text = read_string(in_, kStringMax);
  if (!text) {
    in_.mark_bad();
  }
  return std::move(text).value_or("");
}

base::Status FileReader::begin() {
  const bool is_of_valkey = file_.starts_with(kMagicOfValkey);
  if (!is_of_valkey && !file_.starts_with(kMagic)) {
    return std::unexpected(error(base::ErrorCode::format_unknown, "this is no dump of Redis"));
  }
  dialect_ = is_of_valkey ? Dialect::valkey : Dialect::redis;
  const std::size_t letters = (is_of_valkey ? kMagicOfValkey : kMagic).size();
  in_.raw(letters);
  const base::ByteView digits = in_.raw(kHeadBytes - letters);
  unsigned version = 0;
  const auto [end, failure] = std::from_chars(digits.begin(), digits.end(), version);
  const bool is_known = is_of_valkey ? version == kVersionOfValkey
                                     : version >= kVersionOldest && version <= kVersionNewest;
  if (in_.ok() && (failure != std::errc() || end != digits.end() || !is_known)) {
    return std::unexpected(error(
        base::ErrorCode::format_unknown,
        "the version '" + std::string(digits) +
            "' of the format is not known: " + (is_of_valkey ? "80 of Valkey is" : "1 to 14 are")));
  }
  has_checksum_ = version >= kVersionWithChecksum;
  return {};
}

void FileReader::skip_lengths(int count) {
  for (int i = 0; i < count; ++i) {
    static_cast<void>(read_length(in_));
  }
}

bool FileReader::skip(std::uint8_t mark) {
  switch (mark) {
    case kDatabase:
      database_ = read_length(in_);
      return true;
    case kExpires:
      expires_ms_ = std::int64_t{in_.u32()} * 1000;
      return true;
    case kExpiresMs:
      expires_ms_ = in_.i64();
      return true;
    case kNote:
      read_note();
      return true;
    case kSlotImport:
      skip_slot_import();
      return true;
    case kSizes:
      skip_lengths(2);
      return true;
    case kSlot:
      skip_lengths(3);
      return true;
    case kIdle:
      skip_lengths(1);
      return true;
    case kFrequency:
      in_.u8();
      return true;
    case kModule:
      skip_module();
      return true;
    default:
      return false;
  }
}

// A Redis replica forwards its master's commands unchanged, without a leading SELECT.
void FileReader::read_note() {
  const std::string name = string();
  const std::string value = string();
  if (name == "repl-stream-db") {
    database_of_commands_ = codec::parse_resp_unsigned(value).value_or(0);
  }
}

// The record holds a job name and its slot ranges.
void FileReader::skip_slot_import() {
  static_cast<void>(string());
  for (std::uint64_t left = read_length(in_); left > 0 && in_.ok(); --left) {
    skip_lengths(2);
  }
}

// A module's auxiliary data is unusable without the module. A module that is not in use may still
// write a record, with counts of 0.
void FileReader::skip_module() {
  std::string name = module_name(read_length(in_));
  skip_lengths(2);  // when the module wants to load it
  base::ByteView fields = in_.rest();
  skip_module_fields();
  // A kind and a zero byte are the integer 0 or the empty string. The kind 0 ends the record.
  while (fields.size() >= 2 && base::ByteView("\1\2\5").contains(fields[0]) && fields[1] == '\0') {
    fields.remove_prefix(2);
  }
  if (!fields.starts_with('\0')) {
    skipped_modules_.insert(std::move(name));
  }
}

// Each field has its kind in front, so a reader without the module can find the end.
void FileReader::skip_module_fields() {
  enum Kind : std::uint8_t { end = 0, signed_one = 1, unsigned_one = 2, single = 3, real = 4 };
  for (std::uint64_t kind = read_length(in_); kind != end && in_.ok(); kind = read_length(in_)) {
    if (kind == signed_one || kind == unsigned_one) {
      skip_lengths(1);
    } else if (kind == single || kind == real) {
      in_.raw(kind == single ? sizeof(float) : sizeof(double));
    } else {
      static_cast<void>(string());
    }
  }
}

base::Result<std::optional<FileItem>> FileReader::read_key(std::uint8_t form) {
  FileItem piece{.database = database_, .key = string(), .form = form, .dialect = dialect_};
  piece.expires_ms = std::exchange(expires_ms_, std::nullopt);
  const std::string name =
      "key '" + piece.key.substr(0, 64) + "' of database " + std::to_string(database_);
  if (form == kModuleValueForm && on_module_value_ != nullptr) {
    const std::string type = module_name(read_length(in_));
    skip_module_fields();
    if (in_.ok()) {
      on_module_value_(piece, type);
      return std::nullopt;
    }
  }
  if (in_.ok() && !type_of(form, dialect_)) {
    return std::unexpected(error(base::ErrorCode::format_unknown,
                                 name + " has " + std::string(explain_form(form, dialect_))));
  }
  ItemCounter counter;
  const base::ByteView rest = in_.rest();
  if (!in_.ok() || !read_value(form, in_, kStringMax, counter, dialect_)) {
    // Some versions of Redis saved collections without elements, and Redis skips them.
    if (in_.ok() && counter.items == 0 && type_of(form, dialect_) != codec::DataType::stream) {
      return std::nullopt;
    }
    return std::unexpected(error(base::ErrorCode::malformed, name + " is damaged"));
  }
  piece.value = rest.substr(0, rest.size() - in_.remaining());
  return piece;
}

base::Result<std::optional<FileItem>> FileReader::next() {
  if (!std::exchange(has_begun_, true)) {
    OSTRAKA_TRY(begin());
  }
  while (in_.remaining() > 0) {
    at_ = offset();
    const std::uint8_t mark = in_.u8();
    if (mark == kEnd) {
      OSTRAKA_TRY(compare());
      return std::nullopt;
    }
    if (mark == kLibrary) {
      FileItem piece{.kind = FileItem::Kind::library, .code = string()};
      if (in_.ok()) {
        return piece;
      }
    } else if (mark == kLibraryOfCandidate) {
      return std::unexpected(error(base::ErrorCode::format_unknown,
                                   "a library of a version of Redis that was never released"));
    } else if (mark == kModuleDataOfKey && dialect_ == Dialect::redis) {
      return std::unexpected(
          error(base::ErrorCode::format_unknown, "a key has the metadata of a module"));
    } else if (!skip(mark)) {
      if (auto key = read_key(mark); !key.has_value() || key->has_value()) {
        return key;
      }
    }
  }
  return std::unexpected(
      error(base::ErrorCode::malformed, "the file is damaged, or ends too early"));
}

// A checksum of zero means that the writer disabled checksums.
base::Status FileReader::compare() {
  if (!has_checksum_) {
    return {};
  }
  const std::uint64_t end = offset();
  const std::uint64_t expected = in_.u64();
  if (!in_.ok()) {
    return std::unexpected(error(base::ErrorCode::malformed, "the file ends too early"));
  }
  if (compares_ && expected != 0 && checksum(file_.substr(0, end)) != expected) {
    return std::unexpected(
        error(base::ErrorCode::malformed, "the file is damaged: its checksum is another"));
  }
  return {};
}

base::Status FileWriter::write(base::ByteView bytes) {
  checksum_ = checksum(bytes, checksum_);
  return write_(bytes);
}

base::Status FileWriter::begin() {
  if (std::exchange(has_begun_, true)) {
    return {};
  }
  std::string head(kMagic);
  head += std::string(kHeadBytes - kMagic.size() - std::to_string(kVersion).size(), '0');
  head += std::to_string(kVersion);
  OSTRAKA_TRY(write(head));
  return add_note("redis-ver", "7.0.0");
}

base::Status FileWriter::add_note(base::ByteView name, base::ByteView value) {
  OSTRAKA_TRY(begin());
  std::string note(1, static_cast<char>(kNote));
  append_string(name, note);
  append_string(value, note);
  return write(note);
}

base::Status FileWriter::add_key(const FileItem& key) {
  OSTRAKA_TRY(begin());
  std::string head;
  base::Writer out(head);
  if (database_ != key.database) {
    database_ = key.database;
    out.u8(kDatabase);
    append_length(key.database, head);
  }
  if (key.expires_ms.has_value()) {
    out.u8(kExpiresMs);
    out.i64(*key.expires_ms);
  }
  out.u8(key.form);
  append_string(key.key, head);
  OSTRAKA_TRY(write(head));
  return write(key.value);
}

base::Status FileWriter::add_library(base::ByteView code) {
  OSTRAKA_TRY(begin());
  std::string library(1, static_cast<char>(kLibrary));
  append_string(code, library);
  return write(library);
}

base::Status FileWriter::finish() {
  OSTRAKA_TRY(begin());
  std::string end(1, static_cast<char>(kEnd));
  base::Writer(end).u64(checksum(end, checksum_));
  return write_(end);
}

}  // namespace ostraka::rdb
