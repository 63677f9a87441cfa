#include "codec/leaderless/backup_rows.h"

#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kMergedKeyFormat = 1;

}  // namespace

std::string encode(const MergedKey& key) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kMergedKeyFormat);
  out.varint(static_cast<std::uint64_t>(key.expiry_ms));
  for (const std::string& value : key.values) {
    out.bytes(value);
  }
  return encoded;
}

std::optional<MergedKey> decode_merged_key(base::ByteView encoded) {
  base::Reader in(encoded);
  if (in.u8() != kMergedKeyFormat) {
    return std::nullopt;
  }
  MergedKey key{.expiry_ms = static_cast<std::int64_t>(in.varint())};
  while (in.remaining() > 0) {
    key.values.emplace_back(in.bytes());
  }
  return in.ok() && key.expiry_ms >= 0 && !key.values.empty() ? std::optional(std::move(key))
                                                              : std::nullopt;
}

void write_merged_key_rows(const MergedKeyRows& gathered, ResultWriter& out) {
  out.array(static_cast<std::uint32_t>(gathered.absent.size()));
  for (const std::string& name : gathered.absent) {
    out.bytes(name);
  }
  write_mvcc_rows(gathered.rows, out);
}

std::optional<MergedKeyRows> read_merged_key_rows(base::ByteView results) {
  ResultReader reader(results);
  ResultValue names;
  if (!reader.take(names) || names.kind != ValueKind::array) {
    return std::nullopt;
  }
  MergedKeyRows gathered;
  for (std::int64_t left = names.integer; left > 0; --left) {
    ResultValue name;
    if (!reader.take(name) || name.kind != ValueKind::bytes) {
      return std::nullopt;
    }
    gathered.absent.emplace_back(name.bytes);
  }
  const auto rows = read_mvcc_rows(results.substr(results.size() - reader.remaining()));
  if (!rows.has_value()) {
    return std::nullopt;
  }
  gathered.rows = *rows;
  return gathered;
}

}  // namespace ostraka::codec
