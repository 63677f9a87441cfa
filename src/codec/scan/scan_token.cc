#include "codec/scan/scan_token.h"

#include "base/hash.h"
#include "base/text/hex.h"
#include "base/wire.h"
#include "model/shard.h"

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kScanTextVersion = 1;
constexpr std::size_t kScanChecksumBytes = 4;
// The version, the scan ID, the database and the keyspace.
constexpr std::size_t kScanTokenHeadBytes = 17;
constexpr std::string_view kScanHexDigits = "0123456789abcdef";
// Far beyond any clock, and small enough for arithmetic without overflow.
constexpr std::uint64_t kScanTimeMax = std::uint64_t{1} << 60;

std::uint32_t scan_checksum(base::ByteView fields, std::uint64_t seed) {
  return static_cast<std::uint32_t>(base::hash64(fields, seed));
}

std::string to_checked_text(std::string fields, std::uint64_t seed) {
  base::Writer(fields).u32(scan_checksum(fields, seed));
  return base::to_hex(fields);
}

// The bytes include the checksum.
std::optional<std::string> from_scan_hex(base::ByteView text) {
  return text.size() < 2 * kScanChecksumBytes ? std::nullopt : base::decode_hex(text);
}

std::optional<std::string> from_checked_text(base::ByteView text, std::uint64_t seed) {
  std::string fields = from_scan_hex(text).value_or("");
  if (fields.empty()) {
    return std::nullopt;
  }
  const std::size_t size = fields.size() - kScanChecksumBytes;
  const std::uint32_t checksum = base::Reader(base::ByteView(fields).substr(size)).u32();
  fields.resize(size);
  return checksum == scan_checksum(fields, seed) ? std::optional(fields) : std::nullopt;
}

// Ignores the version, the scan ID and the checksum.
bool has_scan_token_shape(base::ByteView fields) {
  constexpr std::uint64_t kYear2020Ms = 1'577'836'800'000;
  constexpr std::uint64_t kAheadMsMax = 3'600'000;
  base::Reader in(fields);
  in.raw(kScanTokenHeadBytes - sizeof(std::uint32_t));
  const model::KeyspaceId keyspace(in.u32());
  const std::uint64_t ms = in.varint() / kTimestampsPerMs;
  const std::uint64_t expiry_ms = in.varint();
  const bool has_times =
      expiry_ms >= kYear2020Ms && ms >= expiry_ms && ms - expiry_ms <= kAheadMsMax;
  const bool is_leaderless = ms == 0 && expiry_ms == 0 && model::is_partitioned(keyspace);
  in.varint();
  in.bytes();
  in.bytes();
  in.raw(kScanChecksumBytes);
  return in.finished() && (has_times || is_leaderless);
}

base::ByteView without_token_suffix(base::ByteView text) {
  return text.substr(
      0, text.size() - (text.ends_with(kScanTokenSuffix) ? kScanTokenSuffix.size() : 0));
}

// A cursor of another part or scan would skip or repeat keys, so its checksum must not match.
std::uint64_t cursor_seed(const ScanToken& token) { return token.scan + token.part + 1; }

void scan_token_layout(wire::Io& io, ScanToken& m) {
  const auto number_below = [&io](auto& number, std::uint64_t limit) {
    io.varint(number);
    io.check(static_cast<std::uint64_t>(number) < limit);
  };
  io.format(kScanTextVersion);
  io.u64(m.scan);
  io.u32(m.database);
  io.u32(m.keyspace);
  number_below(m.timestamp, kScanTimeMax);
  number_below(m.expiry_time_ms, kScanTimeMax / kTimestampsPerMs);
  number_below(m.part, kScanPartsMax);
  io.bytes(m.lower);
  io.bytes(m.upper);
  io.check(m.lower.size() <= kScanBoundBytesMax && m.upper.size() <= kScanBoundBytesMax);
  io.check(m.upper.empty() || m.upper >= m.lower);
}

void scan_cursor_layout(wire::Io& io, ScanCursor& m) {
  io.format(kScanTextVersion);
  io.bytes(m.position);
  io.bytes(m.resume);
}

}  // namespace

std::string encode_scan_token(const ScanToken& token) {
  return std::string(kScanTokenPrefix) + to_checked_text(wire::encode(token, scan_token_layout), 0);
}

std::optional<ScanToken> decode_scan_token(base::ByteView text) {
  if (!text.starts_with(kScanTokenPrefix)) {
    return std::nullopt;
  }
  const std::string fields =
      from_checked_text(without_token_suffix(text.substr(kScanTokenPrefix.size())), 0).value_or("");
  base::Reader in(fields);
  ScanToken token = wire::read(in, scan_token_layout);
  return in.finished() ? std::optional(std::move(token)) : std::nullopt;
}

bool is_cut_scan_token(base::ByteView text) {
  text = without_token_suffix(text);
  const std::size_t digits_at = text.find_last_not_of(kScanHexDigits) + 1;
  if (!kScanTokenPrefix.ends_with(text.substr(0, digits_at))) {
    return false;
  }
  for (std::size_t lost = 0; lost <= 2 * kScanTokenHeadBytes; ++lost) {
    const auto fields = from_scan_hex(std::string(lost, '0').append(text.substr(digits_at)));
    if (fields.has_value() && has_scan_token_shape(*fields)) {
      return true;
    }
  }
  return false;
}

bool ends_like_scan_token(base::ByteView text) {
  if (text.ends_with(kScanTokenSuffix)) {
    return without_token_suffix(text).find_first_not_of(kScanHexDigits) == base::ByteView::npos;
  }
  const std::string fields = from_scan_hex(text.substr(text.size() % 2)).value_or("");
  for (std::size_t at = 0; at < fields.size(); ++at) {
    base::Reader in(base::ByteView(fields).substr(at));
    in.bytes();
    in.bytes();
    // A number with leading zeros would pass for two empty bounds.
    const bool is_padded = in.raw(kScanChecksumBytes).starts_with(base::ByteView("\0\0", 2));
    if (in.finished() && !is_padded) {
      return true;
    }
  }
  return false;
}

std::string encode_scan_cursor(const ScanToken& token, const ScanCursor& cursor) {
  return to_checked_text(wire::encode(cursor, scan_cursor_layout), cursor_seed(token));
}

std::optional<ScanCursor> decode_scan_cursor(const ScanToken& token, base::ByteView text) {
  if (text == kScanCursorZero) {
    return ScanCursor{.position = token.lower};
  }
  const std::string fields = from_checked_text(text, cursor_seed(token)).value_or("");
  base::Reader in(fields);
  ScanCursor cursor = wire::read(in, scan_cursor_layout);
  if (!in.finished() || !token.contains(cursor.position)) {
    return std::nullopt;
  }
  return cursor;
}

}  // namespace ostraka::codec
