// The tokens and cursors of a parallel scan (OSTRAKA.SCAN), as text.
//
// Neither names a shard or a node, so both stay valid through splits, merges, moves and failovers.
// Their checksum detects damage but not forgery: a server must validate every field. Format:
// docs/formats/scan.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/txn/mvcc.h"
#include "model/ids.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::codec {

inline constexpr std::string_view kScanTokenPrefix = "ostraka-scan-";
// Optional. It identifies a token that has lost its start, whose bounds could be any hexadecimal
// text. Servers accept it from cluster version 6.
inline constexpr std::string_view kScanTokenSuffix = "-scan-end";
// The cursor of a part's first page, and the cursor that its last page returns.
inline constexpr std::string_view kScanCursorZero = "0";
inline constexpr std::int64_t kScanPartsMax = 1024;
inline constexpr std::int64_t kScanLeaseMsDefault = std::int64_t{3600} * 1000;
inline constexpr std::int64_t kScanLeaseMsMax = 24 * kScanLeaseMsDefault;
// The longest bound of a part.
inline constexpr std::size_t kScanBoundBytesMax = 128;

// One part of a scan: the positions [lower, upper). An empty upper bound means the keyspace's end.
struct ScanToken {
  std::uint64_t scan = 0;  // random; the owner of the retention lease
  std::uint32_t database = 0;
  model::KeyspaceId keyspace = {};
  Timestamp timestamp = 0;          // 0 in a leaderless keyspace
  std::int64_t expiry_time_ms = 0;  // keys that expire by this time are omitted
  std::uint32_t part = 0;
  std::string lower = {};
  std::string upper = {};

  [[nodiscard]] bool contains(base::ByteView position) const {
    return position >= lower && (upper.empty() || position < upper);
  }
  friend bool operator==(const ScanToken&, const ScanToken&) = default;
};

[[nodiscard]] std::string encode_scan_token(const ScanToken& token);
// nullopt if the text is damaged, has an unknown version, or has a field out of range.
[[nodiscard]] std::optional<ScanToken> decode_scan_token(base::ByteView text);
// Whether the text is a token that has lost up to 47 characters at its start. The timestamps and
// lengths that remain tell it from other hexadecimal text.
[[nodiscard]] bool is_cut_scan_token(base::ByteView text);
// Whether the text is hexadecimal with kScanTokenSuffix, or could be the bounds and the checksum of
// a token. About one in a thousand hashes has that form too, so look for a key of this name first.
[[nodiscard]] bool ends_like_scan_token(base::ByteView text);

struct ScanCursor {
  std::string position = {};  // the first unread position
  std::string resume = {};    // opaque: where a collection or a leaderless page continues
  friend bool operator==(const ScanCursor&, const ScanCursor&) = default;
};

[[nodiscard]] std::string encode_scan_cursor(const ScanToken& token, const ScanCursor& cursor);
// kScanCursorZero gives the part's lower bound. nullopt if the text is damaged, was returned for
// another token, or lies outside the part.
[[nodiscard]] std::optional<ScanCursor> decode_scan_cursor(const ScanToken& token,
                                                           base::ByteView text);

}  // namespace ostraka::codec
