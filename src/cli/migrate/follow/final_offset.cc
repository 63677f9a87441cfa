#include "cli/migrate/follow/final_offset.h"

#include "cli/client/endpoint_errors.h"
#include "codec/resp/resp_number.h"

#include <fmt/format.h>

#include <chrono>
#include <limits>
#include <string_view>
#include <thread>

namespace ostraka::migrate {
namespace {

constexpr std::chrono::seconds kGapTimeout{5};
constexpr std::chrono::milliseconds kBetweenComparisons{20};

std::string_view info_field(std::string_view info, std::string_view name) {
  const std::size_t at = info.find(fmt::format("\n{}:", name));
  if (at == std::string_view::npos) {
    return {};
  }
  info.remove_prefix(at + name.size() + 2);
  return info.substr(0, info.find_first_of("\r\n"));
}

class OffsetReader {
 public:
  explicit OffsetReader(const client::RedisServer& server) : server_(server) {}

  // Fails if the source's replication ID does not match `stream_id`. An empty `stream_id` matches
  // any ID.
  base::Result<std::uint64_t> read(std::string_view stream_id) {
    base::Result<std::uint64_t> offset = ask_server(stream_id);
    if (!offset.has_value()) {
      client_.reset();
    }
    return offset;
  }

 private:
  base::Result<std::uint64_t> ask_server(std::string_view stream_id) {
    if (!client_.has_value()) {
      OSTRAKA_ASSIGN(client_, server_.connect(client::kResponseTimeout));
    }
    OSTRAKA_ASSIGN(const client::Reply info, client_->call({"INFO", "replication"}));
    const auto offset = codec::parse_resp_unsigned(info_field(info.text, "master_repl_offset"));
    if (!offset.has_value()) {
      return base::fail(
          client::is_retryable(info.text) ? base::ErrorCode::busy : base::ErrorCode::unsupported,
          info.is_error() ? "INFO: " + info.text : "INFO has no master_repl_offset");
    }
    if (!stream_id.empty() && stream_id != info_field(info.text, "master_replid") &&
        stream_id != info_field(info.text, "master_replid2")) {
      return base::fail(base::ErrorCode::identity_mismatch,
                        "its replication ID has changed, possibly after a restart");
    }
    return *offset;
  }

  const client::RedisServer& server_;
  std::optional<client::RedisClient> client_;
};

}  // namespace

base::Status check_offset_is_readable(const client::RedisServer& source) {
  OSTRAKA_TRY(OffsetReader(source).read({}));
  return {};
}

FinalOffset confirm_final_offset(const ReplicationSource& source) {
  OffsetReader reader(source.server());
  std::uint64_t smallest_gap = std::numeric_limits<std::uint64_t>::max();
  auto limit = std::chrono::steady_clock::now() + kGapTimeout;
  for (;; std::this_thread::sleep_for(kBetweenComparisons)) {
    // Read the received offset first. Equality then proves that the source wrote nothing in
    // between.
    const ReplicationSource::Contact seen = source.contact();
    const base::Result<std::uint64_t> offset = reader.read(seen.id);
    FinalOffset result{.received = seen.received, .missing = {}, .problem = {}};
    if (!offset.has_value()) {
      result.problem = "its replication offset cannot be read: " + offset.error().context;
    } else if (*offset < seen.offset) {
      result.problem =
          fmt::format("its replication offset is {}, but {} was received", *offset, seen.offset);
    } else if (result.missing = *offset - seen.offset; result.missing == 0U) {
      return result;
    } else {
      result.problem = fmt::format("{} bytes of its writes have not arrived: {}", *result.missing,
                                   seen.problem.empty()
                                       ? "clients still write to it, or the connection loses data"
                                       : seen.problem);
    }
    const auto now = std::chrono::steady_clock::now();
    if (result.missing.value_or(smallest_gap) < smallest_gap) {
      smallest_gap = *result.missing;
      limit = now + kGapTimeout;
    }
    if (now >= limit ||
        (!offset.has_value() && offset.error().code == base::ErrorCode::unsupported)) {
      return result;
    }
  }
}

}  // namespace ostraka::migrate
