#include "codec/rdb/value.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/internal/packed.h"
#include "codec/rdb/internal/read_stream.h"
#include "codec/resp/resp_number.h"
#include "codec/types/field_expiry.h"
#include "codec/types/score.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <utility>

namespace ostraka::rdb {
namespace {

using codec::DataType;

// RDB type bytes.
constexpr std::uint8_t kString = 0;
constexpr std::uint8_t kList = 1;
constexpr std::uint8_t kSet = 2;
constexpr std::uint8_t kSortedSetOfTexts = 3;
constexpr std::uint8_t kHash = 4;
constexpr std::uint8_t kSortedSet = 5;
constexpr std::uint8_t kHashZipmap = 9;
constexpr std::uint8_t kListZipped = 10;
constexpr std::uint8_t kSetOfIntegers = 11;
constexpr std::uint8_t kSortedSetZipped = 12;
constexpr std::uint8_t kHashZipped = 13;
constexpr std::uint8_t kListOfZips = 14;
constexpr std::uint8_t kStream = 15;
constexpr std::uint8_t kHashPacked = 16;
constexpr std::uint8_t kSortedSetPacked = 17;
constexpr std::uint8_t kListOfPacks = 18;
constexpr std::uint8_t kStreamCounting = 19;
constexpr std::uint8_t kSetPacked = 20;
constexpr std::uint8_t kStreamActive = 21;
// Both begin with the earliest expiry.
constexpr std::uint8_t kHashTimed = 24;
constexpr std::uint8_t kHashTimedPacked = 25;
constexpr std::uint8_t kStreamIdempotent = 26;
constexpr std::uint8_t kStreamReleasing = 27;
// The first form that the dialects do not share.
constexpr std::uint8_t kHashTimedOfValkey = 22;

struct FormRow {
  std::uint8_t form;
  DataType type;
};
constexpr FormRow kForms[] = {
    {kString, DataType::string},
    {kList, DataType::list},
    {kSet, DataType::set},
    {kSortedSetOfTexts, DataType::sorted_set},
    {kHash, DataType::hash},
    {kSortedSet, DataType::sorted_set},
    {kHashZipmap, DataType::hash},
    {kListZipped, DataType::list},
    {kSetOfIntegers, DataType::set},
    {kSortedSetZipped, DataType::sorted_set},
    {kHashZipped, DataType::hash},
    {kListOfZips, DataType::list},
    {kStream, DataType::stream},
    {kHashPacked, DataType::hash},
    {kSortedSetPacked, DataType::sorted_set},
    {kListOfPacks, DataType::list},
    {kStreamCounting, DataType::stream},
    {kSetPacked, DataType::set},
    {kStreamActive, DataType::stream},
    {kHashTimed, DataType::hash},
    {kHashTimedPacked, DataType::hash},
    {kStreamIdempotent, DataType::stream},
    {kStreamReleasing, DataType::stream},
};

// Decodes one value.
class ValueReader {
 public:
  ValueReader(base::Reader& in, std::size_t bytes_max, Visitor& visitor)
      : in_(in), bytes_left_(bytes_max), visitor_(visitor) {}

  [[nodiscard]] bool read(std::uint8_t form, Dialect dialect) {
    const std::optional<DataType> type = type_of(form, dialect);
    if (!in_.ok() || !type) {
      return false;
    }
    if (*type == DataType::stream) {
      return read_stream(static_cast<StreamForm>(form), in_, [this] { return string(); }, visitor_);
    }
    type_ = *type;
    read_items(form);
    const bool has_pairs = type_ == DataType::hash || type_ == DataType::sorted_set;
    return in_.ok() && count_ > 0 && (!has_pairs || count_ % 2 == 0);
  }

 private:
  void read_items(std::uint8_t form) {
    switch (form) {
      case kString:
        add(string());
        break;
      case kList:
      case kSet:
        add_strings(read_length(in_), 1);
        break;
      case kHash:
        add_strings(read_length(in_), 2);
        break;
      case kHashTimed:
        add_timed();
        break;
      case kHashTimedPacked:
        add_timed_pack();
        break;
      case kHashTimedOfValkey:
        add_timed_of_valkey();
        break;
      case kSortedSetOfTexts:
      case kSortedSet:
        add_scored(form == kSortedSetOfTexts);
        break;
      case kSetOfIntegers:
        add_integers(string());
        break;
      case kHashZipmap:
        add_pack(string(), read_zipmap);
        break;
      case kListZipped:
      case kSortedSetZipped:
      case kHashZipped:
        add_pack(string(), read_ziplist);
        break;
      case kListOfZips:
        for (std::uint64_t left = read_length(in_); left > 0 && in_.ok(); --left) {
          add_pack(string(), read_ziplist);
        }
        break;
      case kListOfPacks:
        add_packs();
        break;
      default:
        add_pack(string(), read_listpack);
    }
  }

  std::string string() {
    std::optional<std::string> text = read_string(in_, bytes_left_);
    if (!text) {
      in_.mark_bad();
      return {};
    }
    bytes_left_ -= text->size();
    return std::move(*text);
  }

  void add(std::string item) {
    if (in_.ok()) {
      ++count_;
      visitor_.on_item(std::move(item));
    }
  }

  void add_strings(std::uint64_t count, unsigned each) {
    for (std::uint64_t i = 0; i < count && in_.ok(); ++i) {
      for (unsigned part = 0; part < each; ++part) {
        add(string());
      }
    }
  }

  void add_expiry(std::uint64_t ms) {
    if (ms > codec::kFieldExpiryMax) {
      in_.mark_bad();
    }
    if (in_.ok()) {
      visitor_.on_expiry(static_cast<std::int64_t>(ms));
    }
  }

  // Each field is preceded by 0, or by its expiry's offset from the earliest expiry plus 1.
  void add_timed() {
    constexpr std::uint64_t kTooLate = codec::kFieldExpiryMax + 1;  // so that no sum wraps
    const std::uint64_t earliest = std::min(in_.u64(), kTooLate);
    for (std::uint64_t left = read_length(in_); left > 0 && in_.ok(); --left) {
      const std::uint64_t later = read_length(in_);
      add_expiry(later == 0 ? 0 : earliest + std::min(later - 1, kTooLate));
      add_strings(1, 2);
    }
  }

  // Each field and value is followed by its expiry, or 0.
  void add_timed_pack() {
    in_.u64();
    std::vector<std::string> field;
    const bool is_whole = read_listpack(string(), [&](std::string item) {
      if (field.size() < 2) {
        field.push_back(std::move(item));
        return;
      }
      add_expiry(static_cast<std::uint64_t>(codec::parse_resp_integer(item).value_or(-1)));
      add(std::move(field[0]));
      add(std::move(field[1]));
      field.clear();
    });
    if (!is_whole || !field.empty()) {
      in_.mark_bad();
    }
  }

  // Each field and value is followed by -1, or by its expiry, which may exceed Redis' maximum.
  void add_timed_of_valkey() {
    for (std::uint64_t left = read_length(in_); left > 0 && in_.ok(); --left) {
      std::string field = string();
      std::string value = string();
      const std::int64_t ms = in_.i64();
      if (ms < -1) {
        in_.mark_bad();
      }
      const auto deadline = std::clamp<std::int64_t>(ms, 1, codec::kFieldExpiryMax);
      add_expiry(ms == -1 ? 0 : static_cast<std::uint64_t>(deadline));
      add(std::move(field));
      add(std::move(value));
    }
  }

  void add_score(double score) {
    if (std::isnan(score)) {
      in_.mark_bad();
    }
    add(codec::encode_score(score));
  }

  void add_score(base::ByteView text) {
    double score = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), score);
    if (error != std::errc() || end != text.end()) {
      in_.mark_bad();
    }
    add_score(score);
  }

  void add_scored(bool as_text) {
    for (std::uint64_t left = read_length(in_); left > 0 && in_.ok(); --left) {
      add(string());
      as_text ? add_score(score_text()) : add_score(std::bit_cast<double>(in_.u64()));
    }
  }

  base::ByteView score_text() {
    constexpr unsigned kHighest = 254;
    constexpr unsigned kLowest = 255;
    const unsigned size = in_.u8();
    return size == kHighest ? "inf" : size == kLowest ? "-inf" : in_.raw(size);
  }

  void add_integers(base::ByteView numbers) {
    base::Reader in(numbers);
    const std::uint32_t width = in.u32();
    const std::uint32_t count = in.u32();
    for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
      const std::int64_t number = width == 2   ? static_cast<std::int16_t>(in.u16())
                                  : width == 4 ? static_cast<std::int32_t>(in.u32())
                                               : in.i64();
      add(std::to_string(number));
    }
    if (!in.finished()) {
      in_.mark_bad();
    }
  }

  // Each node is one item, or a listpack of several.
  void add_packs() {
    constexpr std::uint64_t kItem = 1;
    for (std::uint64_t left = read_length(in_); left > 0 && in_.ok(); --left) {
      if (read_length(in_) == kItem) {
        add(string());
      } else {
        add_pack(string(), read_listpack);
      }
    }
  }

  void add_pack(base::ByteView pack, bool (*read)(base::ByteView, const OnPackedItem&)) {
    const bool is_whole = read(pack, [this](std::string item) {
      const bool is_score = type_ == DataType::sorted_set && count_ % 2 != 0;
      is_score ? add_score(item) : add(std::move(item));
    });
    if (!is_whole) {
      in_.mark_bad();
    }
  }

  base::Reader& in_;
  std::size_t bytes_left_;
  Visitor& visitor_;
  DataType type_ = DataType::string;
  std::uint64_t count_ = 0;  // items
};

}  // namespace

std::optional<DataType> type_of(std::uint8_t form, Dialect dialect) {
  if (dialect == Dialect::valkey && form >= kHashTimedOfValkey) {
    return form == kHashTimedOfValkey ? std::optional(DataType::hash) : std::nullopt;
  }
  const auto* const row = std::ranges::find(kForms, form, &FormRow::form);
  return row == std::end(kForms) ? std::nullopt : std::optional(row->type);
}

bool has_expiries(std::uint8_t form, Dialect dialect) {
  return dialect == Dialect::valkey ? form == kHashTimedOfValkey
                                    : form == kHashTimed || form == kHashTimedPacked;
}

std::string_view explain_form(std::uint8_t form, Dialect dialect) {
  constexpr std::string_view kUnknown =
      "a value of a form that is not known, perhaps of a later version";
  if (dialect == Dialect::valkey && form >= kHashTimedOfValkey) {
    return kUnknown;
  }
  switch (form) {
    case 6:
    case 7:
      return "the value of a module";
    case 22:
    case 23:
      return "a hash as Redis wrote it before 7.4 was released";
    case 28:
      return "an array, a type of Redis 8.8 that is not here";
    default:
      return kUnknown;
  }
}

bool read_value(std::uint8_t form, base::Reader& in, std::size_t bytes_max, Visitor& visitor,
                Dialect dialect) {
  return ValueReader(in, bytes_max, visitor).read(form, dialect);
}

void ValueWriter::begin(std::uint64_t elements, std::string& out) const {
  base::Writer writer(out);
  if (earliest_ms != 0) {
    writer.u8(kHashTimed);
    writer.i64(earliest_ms);
  } else {
    writer.u8(type == DataType::sorted_set ? kSortedSet
              : type == DataType::hash     ? kHash
              : type == DataType::set      ? kSet
              : type == DataType::string   ? kString
                                           : kList);
  }
  if (type != DataType::string) {
    append_length(elements, out);
  }
}

void ValueWriter::add(base::ByteView item, base::ByteView value, std::int64_t expiry_ms,
                      std::string& out) const {
  if (earliest_ms != 0) {
    append_length(expiry_ms > 0 ? static_cast<std::uint64_t>(expiry_ms - earliest_ms + 1) : 0, out);
  }
  append_string(item, out);
  if (type == DataType::hash) {
    append_string(value, out);
  } else if (type == DataType::sorted_set) {
    base::Writer(out).u64(std::bit_cast<std::uint64_t>(codec::decode_score(value)));
  }
}

namespace {

std::string write_whole(const ValueWriter& writer, const std::vector<base::ByteView>& items,
                        const std::vector<std::int64_t>& expiries) {
  const std::size_t each =
      writer.type == DataType::hash || writer.type == DataType::sorted_set ? 2 : 1;
  std::string value;
  writer.begin(items.size() / each, value);
  for (std::size_t i = 0; i < items.size() / each; ++i) {
    writer.add(items[i * each], items[(i + 1) * each - 1], i < expiries.size() ? expiries[i] : 0,
               value);
  }
  return value;
}

}  // namespace

std::string write_value(DataType type, const std::vector<base::ByteView>& items) {
  return write_whole({.type = type}, items, {});
}

std::string write_hash(const std::vector<base::ByteView>& items,
                       const std::vector<std::int64_t>& expiries) {
  std::int64_t earliest = 0;
  for (const std::int64_t ms : expiries) {
    earliest = ms > 0 && (earliest == 0 || ms < earliest) ? ms : earliest;
  }
  return write_whole({.type = DataType::hash, .earliest_ms = earliest}, items, expiries);
}

}  // namespace ostraka::rdb
