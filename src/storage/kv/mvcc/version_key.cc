#include "storage/kv/mvcc/version_key.h"

#include "storage/kv/state/extent.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/versioned/key.h"
#include "storage/versioned/terminated.h"

#include <algorithm>
#include <limits>
#include <memory>

namespace ostraka::kv {
namespace {

using versioned::kKeyPrefixBytes;

constexpr std::size_t kOldVersionEndBytes = 2;     // the key's terminator
constexpr std::size_t kOldVersionOrderBytes = 20;  // timestamp, version, count

// The length of the prefix that keys of this kind share within one generation.
std::size_t head_bytes(OldVersionKind kind) {
  return kKeyPrefixBytes + (kind == OldVersionKind::element ? 1 : 0);
}

std::unique_ptr<port::EngineIterator> first_after(port::Engine& engine,
                                                  base::ByteView version_prefix,
                                                  codec::Timestamp timestamp) {
  auto it = engine.iterate({.family = kOldVersionFamily,
                            .lower = old_versions_after(version_prefix, timestamp),
                            .upper = old_versions_end(version_prefix)});
  it->seek_first();
  return it;
}

}  // namespace

std::string old_version_prefix(OldVersionKind kind, base::ByteView key) {
  std::string out;
  out.reserve(key.size() + 1 + kOldVersionEndBytes + kOldVersionOrderBytes);
  out.append(key.substr(0, kKeyPrefixBytes));
  out.push_back(static_cast<char>(kind));
  versioned::append_terminated(out, key.substr(std::min(key.size(), head_bytes(kind))));
  return out;
}

std::string old_keyspaces_prefix(model::KeyspaceId first) {
  std::string prefix;
  versioned::append_prefix(
      prefix, {.keyspace = first, .generation = std::numeric_limits<std::uint32_t>::max()});
  return old_version_prefix(OldVersionKind::keyspaces, prefix);
}

std::string old_versions_after(base::ByteView version_prefix, codec::Timestamp timestamp) {
  std::string out(version_prefix);
  append_u64(out, static_cast<std::uint64_t>(timestamp) + 1);
  return out;
}

std::string old_version_key(base::ByteView version_prefix, codec::Timestamp timestamp,
                            std::uint64_t version, std::uint32_t count) {
  std::string out;
  out.reserve(version_prefix.size() + kOldVersionOrderBytes);
  out.append(version_prefix);
  append_u64(out, static_cast<std::uint64_t>(timestamp));
  append_u64(out, version);
  append_u32(out, count);
  return out;
}

std::string old_versions_end(base::ByteView version_prefix) {
  return std::string(version_prefix) + '\xff';
}

// Without its terminator, an encoded key is a lower bound for itself and all greater keys.
std::pair<std::string, std::string> old_version_interval(OldVersionKind kind, base::ByteView lower,
                                                         base::ByteView upper) {
  const auto bound = [kind](base::ByteView key) {
    std::string version_prefix = old_version_prefix(kind, key);
    version_prefix.resize(version_prefix.size() - kOldVersionEndBytes);
    return version_prefix;
  };
  if (upper.starts_with(lower.substr(0, head_bytes(kind)))) {
    return {bound(lower), bound(upper)};
  }
  return {bound(lower), std::string(lower.substr(0, kKeyPrefixBytes)) +
                            static_cast<char>(static_cast<char>(kind) + 1)};
}

std::pair<std::string, std::string> old_version_interval(OldVersionKind kind,
                                                         const model::ShardBounds& bounds) {
  const auto [lower, upper] =
      kind == OldVersionKind::element ? element_interval(bounds) : stored_interval(bounds);
  return old_version_interval(kind, lower, upper);
}

base::Result<OldVersionKey> decode_old_version_key(base::ByteView key) {
  if (key.size() < kKeyPrefixBytes + 1 + kOldVersionEndBytes + kOldVersionOrderBytes) {
    return base::fail(base::ErrorCode::corruption, "key of a former row");
  }
  const std::size_t size = key.size() - kOldVersionOrderBytes;
  return OldVersionKey{
      .version_prefix = key.substr(0, size),
      .timestamp = static_cast<codec::Timestamp>(versioned::get_u64_be(key.data() + size)),
      .version = versioned::get_u64_be(key.data() + size + sizeof(codec::Timestamp))};
}

base::Result<std::string> key_of_version_prefix(base::ByteView version_prefix) {
  base::ByteView terminated =
      version_prefix.substr(std::min(version_prefix.size(), kKeyPrefixBytes + 1));
  std::string rest;
  if (!versioned::take_terminated(terminated, rest) || !terminated.empty()) {
    return base::fail(base::ErrorCode::corruption, "key of a former row");
  }
  std::string key(version_prefix.substr(0, kKeyPrefixBytes));
  if (version_prefix[kKeyPrefixBytes] == static_cast<char>(OldVersionKind::element)) {
    key.push_back(kElementRow);
  }
  return key.append(rest);
}

std::string encode_old_version(std::optional<base::ByteView> value) {
  return value.has_value() ? std::string(1, '\x01').append(*value) : std::string();
}

base::Result<bool> find_old_version(port::Engine& engine, base::ByteView version_prefix,
                                    codec::Timestamp timestamp, std::string& encoded) {
  const auto it = first_after(engine, version_prefix, timestamp);
  OSTRAKA_TRY(it->status());
  if (it->valid()) {
    encoded.assign(it->value());
  }
  return it->valid();
}

base::Result<std::uint64_t> first_version_after(port::Engine& engine, base::ByteView version_prefix,
                                                codec::Timestamp timestamp) {
  const auto it = first_after(engine, version_prefix, timestamp);
  OSTRAKA_TRY(it->status());
  if (!it->valid()) {
    return 0;
  }
  OSTRAKA_ASSIGN(const OldVersionKey old_versions, decode_old_version_key(it->key()));
  return old_versions.version;
}

}  // namespace ostraka::kv
