#include "kv/mvcc/old_version_key.h"

#include "kv/state/extent.h"
#include "kv/state/stored_keys.h"
#include "versioned/key.h"
#include "versioned/terminated.h"

#include <algorithm>
#include <limits>
#include <memory>

namespace ostraka::kv {
namespace {

using versioned::kKeyPrefixBytes;

constexpr std::size_t kFormerEndBytes = 2;     // of a terminated key
constexpr std::size_t kFormerOrderBytes = 20;  // moment, version, count

// What keys of this kind have in common within one generation.
std::size_t head_bytes(Former kind) { return kKeyPrefixBytes + (kind == Former::element ? 1 : 0); }

std::unique_ptr<port::EngineIterator> first_behind(port::Engine& engine, base::ByteView formers,
                                                   codec::Moment moment) {
  auto it = engine.iterate({.family = kFormerFamily,
                            .lower = formers_behind(formers, moment),
                            .upper = formers_end(formers)});
  it->seek_first();
  return it;
}

}  // namespace

std::string formers_of(Former kind, base::ByteView key) {
  std::string out;
  out.reserve(key.size() + 1 + kFormerEndBytes + kFormerOrderBytes);
  out.append(key.substr(0, kKeyPrefixBytes));
  out.push_back(static_cast<char>(kind));
  versioned::append_terminated(out, key.substr(std::min(key.size(), head_bytes(kind))));
  return out;
}

std::string formers_of_keyspaces(model::KeyspaceId first) {
  std::string prefix;
  versioned::append_prefix(
      prefix, {.keyspace = first, .generation = std::numeric_limits<std::uint32_t>::max()});
  return formers_of(Former::keyspaces, prefix);
}

std::string formers_behind(base::ByteView formers, codec::Moment moment) {
  std::string out(formers);
  append_u64(out, static_cast<std::uint64_t>(moment) + 1);
  return out;
}

std::string former_key(base::ByteView formers, codec::Moment moment, std::uint64_t version,
                       std::uint32_t count) {
  std::string out;
  out.reserve(formers.size() + kFormerOrderBytes);
  out.append(formers);
  append_u64(out, static_cast<std::uint64_t>(moment));
  append_u64(out, version);
  append_u32(out, count);
  return out;
}

std::string formers_end(base::ByteView formers) { return std::string(formers) + '\xff'; }

// Without its end a terminated key is what those that follow begin with, or are behind.
std::pair<std::string, std::string> former_interval(Former kind, base::ByteView lower,
                                                    base::ByteView upper) {
  const auto bound = [kind](base::ByteView key) {
    std::string formers = formers_of(kind, key);
    formers.resize(formers.size() - kFormerEndBytes);
    return formers;
  };
  if (upper.starts_with(lower.substr(0, head_bytes(kind)))) {
    return {bound(lower), bound(upper)};
  }
  return {bound(lower), std::string(lower.substr(0, kKeyPrefixBytes)) +
                            static_cast<char>(static_cast<char>(kind) + 1)};
}

std::pair<std::string, std::string> former_interval(Former kind, const model::ShardBounds& bounds) {
  const auto [lower, upper] =
      kind == Former::element ? element_interval(bounds) : stored_interval(bounds);
  return former_interval(kind, lower, upper);
}

base::Result<FormerKey> decode_former_key(base::ByteView key) {
  if (key.size() < kKeyPrefixBytes + 1 + kFormerEndBytes + kFormerOrderBytes) {
    return base::fail(base::ErrorCode::corruption, "key of a former row");
  }
  const std::size_t size = key.size() - kFormerOrderBytes;
  return FormerKey{.formers = key.substr(0, size),
                   .moment = static_cast<codec::Moment>(versioned::get_u64_be(key.data() + size)),
                   .version = versioned::get_u64_be(key.data() + size + sizeof(codec::Moment))};
}

base::Result<std::string> key_of_formers(base::ByteView formers) {
  base::ByteView terminated = formers.substr(std::min(formers.size(), kKeyPrefixBytes + 1));
  std::string rest;
  if (!versioned::take_terminated(terminated, rest) || !terminated.empty()) {
    return base::fail(base::ErrorCode::corruption, "key of a former row");
  }
  std::string key(formers.substr(0, kKeyPrefixBytes));
  if (formers[kKeyPrefixBytes] == static_cast<char>(Former::element)) {
    key.push_back(kElementRow);
  }
  return key.append(rest);
}

std::string encode_former(std::optional<base::ByteView> value) {
  return value.has_value() ? std::string(1, '\x01').append(*value) : std::string();
}

base::Result<bool> find_former(port::Engine& engine, base::ByteView formers, codec::Moment moment,
                               std::string& encoded) {
  const auto it = first_behind(engine, formers, moment);
  OSTRAKA_TRY(it->status());
  if (it->valid()) {
    encoded.assign(it->value());
  }
  return it->valid();
}

base::Result<std::uint64_t> version_behind(port::Engine& engine, base::ByteView formers,
                                           codec::Moment moment) {
  const auto it = first_behind(engine, formers, moment);
  OSTRAKA_TRY(it->status());
  if (!it->valid()) {
    return 0;
  }
  OSTRAKA_ASSIGN(const FormerKey former, decode_former_key(it->key()));
  return former.version;
}

}  // namespace ostraka::kv
