#include "storage/kv/types/string/comparison_operations.h"

#include "base/hash.h"
#include "codec/types/comparison.h"
#include "codec/types/long_string.h"
#include "storage/kv/apply/operation_flags.h"
#include "storage/kv/keys/expiry.h"
#include "storage/kv/types/string/stored_string.h"
#include "storage/kv/types/string/string_operations.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

bool compares_by(const codec::Operation& operation, codec::Comparison comparison) {
  return operation.number == static_cast<std::int64_t>(comparison);
}

// Writes the failure and returns none if hashing would block the reactor too long.
base::Result<std::optional<std::string>> digest_of_string(const StoredString& string,
                                                          codec::ResultWriter& out) {
  if (string.is_chunked() && string.size() > codec::kWholeStringBytesMax) {
    out.failure(codec::Failure::string_too_large);
    return std::optional<std::string>();
  }
  std::string storage;
  OSTRAKA_ASSIGN(const base::ByteView bytes, string.read_all(storage));
  constexpr base::ByteView kHexDigits = "0123456789abcdef";
  std::uint64_t hash = base::hash64(bytes);
  std::string digest(codec::kDigestDigits, '0');
  for (std::size_t i = digest.size(); i > 0; --i, hash /= kHexDigits.size()) {
    digest[i - 1] = kHexDigits[hash % kHexDigits.size()];
  }
  return std::optional(std::move(digest));
}

base::Result<bool> has_bytes(const StoredString& string, base::ByteView expected) {
  if (string.size() != expected.size()) {
    return false;
  }
  std::string storage;
  OSTRAKA_ASSIGN(const base::ByteView bytes, string.read_all(storage));
  return bytes == expected;
}

bool is_same_digest(base::ByteView digest, base::ByteView given) {
  return std::ranges::equal(digest, given, [](char own, char other) {
    return own == other || (own >= 'a' && own - 'a' + 'A' == other);
  });
}

// Whether the operation's condition holds. None: the failure has been written.
base::Result<std::optional<bool>> evaluate_comparison(const codec::Operation& operation,
                                                      const FoundString& found,
                                                      codec::ResultWriter& out) {
  using enum codec::Comparison;
  const bool wants_equal = compares_by(operation, equal) || compares_by(operation, digest_equal);
  const bool by_value = compares_by(operation, equal) || compares_by(operation, different);
  if (!wants_equal && !by_value && !compares_by(operation, digest_different)) {
    out.failure(codec::Failure::bad_arguments);
    return std::optional<bool>();
  }
  if (!found.is_present) {
    return std::optional(!wants_equal);
  }
  if (by_value) {
    OSTRAKA_ASSIGN(const bool is_equal, has_bytes(found.string, operation.key2));
    return std::optional(is_equal == wants_equal);
  }
  // Like Redis, only once the key is known to exist.
  if (operation.key2.size() != codec::kDigestDigits) {
    out.failure(codec::Failure::refused, "ERR must be exactly 16 hexadecimal characters");
    return std::optional<bool>();
  }
  OSTRAKA_ASSIGN(const auto digest, digest_of_string(found.string, out));
  return digest.has_value() ? std::optional(is_same_digest(*digest, operation.key2) == wants_equal)
                            : std::optional<bool>();
}

base::Status answer_digest(const FoundString& found, codec::ResultWriter& out) {
  if (!found.is_present) {
    out.nil();
    return {};
  }
  OSTRAKA_ASSIGN(const auto digest, digest_of_string(found.string, out));
  if (digest.has_value()) {
    out.bytes(*digest);
  }
  return {};
}

// The SET whose NX or XX has the same outcome as the comparison.
codec::Operation equivalent_set(const ShardState& state, const codec::Operation& operation,
                                bool holds, bool is_present) {
  const codec::Operation set{
      .code = codec::OpCode::set,
      .keyspace = operation.keyspace,
      .flags = (operation.flags & (codec::kSetGet | codec::kSetKeepTtl)) |
               (holds == is_present ? codec::kSetIfPresent : codec::kSetIfAbsent),
      .expiry_ms = operation.expiry_ms,
      .key = operation.key,
      .value = operation.value};
  return has_flag(operation, codec::kSetRelative) ? with_absolute_expiry(state, set, set.code)
                                                  : set;
}

}  // namespace

base::Status perform_comparison_operation(LiveKeys& keys, const codec::Operation& operation,
                                          model::LogIndex index, codec::ResultWriter& out) {
  OSTRAKA_ASSIGN(const FoundString found, find_string(keys, operation.keyspace, operation.key));
  if (found.has_other_type) {
    out.failure(codec::Failure::wrong_type);
    return {};
  }
  if (operation.code == codec::OpCode::string_digest) {
    return answer_digest(found, out);
  }
  OSTRAKA_ASSIGN(const std::optional<bool> holds, evaluate_comparison(operation, found, out));
  if (!holds.has_value()) {
    return {};
  }
  if (operation.code == codec::OpCode::set_if) {
    return StringOperations(keys).set(
        equivalent_set(keys.state(), operation, *holds, found.is_present), index, out);
  }
  const bool removes = *holds && found.is_present;
  if (removes) {
    OSTRAKA_ASSIGN(Slot* const slot, keys.edit(operation.keyspace, operation.key));
    keys.remove(*slot);
  }
  out.integer(removes ? 1 : 0);
  return {};
}

}  // namespace ostraka::kv
