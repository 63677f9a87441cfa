// Resolves and validates the --store-… flags.
#include "codec/time_text.h"
#include "node/server/flags.h"
#include "platform/encryption/key_file.h"

#include <fmt/format.h>

#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>

namespace ostraka::server {
namespace {

template <typename Bytes>
base::Status read_store_size(const char* flag, std::optional<std::int64_t> given, std::int64_t min,
                             Bytes& bytes) {
  constexpr std::int64_t kMax = std::int64_t{1} << 22;
  if (given.has_value() && (*given < min || *given > kMax)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("--{} {}: must be from {} to {}", flag, *given, min, kMax));
  }
  bytes = given.has_value() ? static_cast<Bytes>(*given) << 20U : bytes;
  return {};
}

base::Status read_store_period(const char* flag, const std::optional<std::string>& given,
                               base::Duration& period) {
  period = given.has_value() ? codec::parse_span(*given).value_or(base::Duration()) : period;
  if (period < base::Duration::seconds(1)) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("--{} must be a duration of at least 1s, such as 30s or 5m", flag));
  }
  return {};
}

// The files are read again when a store needs them, but a mistake should stop the start.
base::Status read_store_key_files(const Flags& flags, Settings& out) {
  std::istringstream list(flags.store_key_file.value_or(""));
  for (std::string path; std::getline(list, path, ',');) {
    const auto invalid = [&path](const std::string& why) {
      return base::fail(base::ErrorCode::invalid_argument,
                        fmt::format("--store-key-file {}: {}", path, why));
    };
    if (const auto masters = encryption::read_key_file(path); !masters.has_value()) {
      return invalid(masters.error().context);
    }
    std::error_code unused;
    if (!std::filesystem::is_regular_file(path, unused)) {
      return invalid("must be a regular file, because it is read more than once");
    }
    // `key retire` for the data directory would remove a key that the store still needs.
    if (std::filesystem::equivalent(path, flags.encryption_key_file.value_or(""), unused)) {
      return invalid("is also the --encryption-key-file; a store needs a key file of its own");
    }
    out.store_key_files.push_back(path);
  }
  return {};
}

}  // namespace

base::Status resolve_shared_storage(const Flags& flags, Settings& out) {
  OSTRAKA_TRY(read_store_key_files(flags, out));
  tables::Options& tables = out.tables;
  OSTRAKA_TRY(read_store_size("store-cache-mb", flags.store_cache_mb, 0, tables.disk_cache_bytes));
  OSTRAKA_TRY(
      read_store_size("store-memory-mb", flags.store_memory_mb, 8, tables.memory_cache_bytes));
  OSTRAKA_TRY(read_store_size("store-backlog-mb", flags.store_backlog_mb, 4, tables.backlog_bytes));
  OSTRAKA_TRY(read_store_period("store-flush-after", flags.store_flush_after, tables.flush_after));
  return read_store_period("store-collect-every", flags.store_collect_every, tables.collect_every);
}

}  // namespace ostraka::server
