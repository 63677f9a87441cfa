// The Redis keys in which a chunk store keeps its objects (docs/formats/chunk_store.md). Both the
// store and the server that holds its keys need them. Threads: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ostraka::chunk_store {

// The hash tag keeps both in one shard.
inline constexpr std::string_view kIndexKey = "{objects}:index";
inline constexpr std::string_view kUploadsKey = "{objects}:uploads";

// In the list of databases that a restore has closed, the sum of this and a database number means
// that the database still serves these keys: restored keyspaces write their tables to it.
inline constexpr std::uint32_t kServesStoreKeys = std::uint32_t{1} << 31;

[[nodiscard]] constexpr bool is_store_key(std::string_view key) {
  constexpr std::string_view kPrefix = "chunk:";
  constexpr std::size_t kIdEnd = kPrefix.size() + 32;
  return key == kIndexKey || key == kUploadsKey ||
         (key.starts_with(kPrefix) &&
          key.find_first_not_of("0123456789abcdef", kPrefix.size()) == kIdEnd &&
          key[kIdEnd] == ':');
}

}  // namespace ostraka::chunk_store
