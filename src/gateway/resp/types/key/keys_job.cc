// KEYS, DBSIZE and their per-slot variants. They scan the keyspace across all shards in a series of
// bounded calls. They see every key that exists throughout the scan; keys added or removed
// meanwhile may or may not be seen.
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/types/key/scan_range.h"

#include <algorithm>
#include <limits>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

constexpr std::int64_t kKeysPerCall = 1000;
// About one or two milliseconds of work, so other clients are not delayed.
constexpr std::int64_t kCountedPerCall = 2000;

// What is left of a scan.
class RemainingKeys {
 public:
  // The keys of the selected database that may match the pattern.
  explicit RemainingKeys(const JobContext* job, base::ByteView pattern = {})
      : keyspace_(job->client.database.keyspace),
        within_(positions_matching(job->client.database.partition, pattern)),
        part_(scan_from(job->server, within_, {})) {}
  RemainingKeys(const JobContext* job, const ScanPart& only)
      : keyspace_(job->client.database.keyspace), within_(only), part_(only) {}

  [[nodiscard]] bool empty() const { return !part_.has_value(); }

  [[nodiscard]] codec::Operation operation(codec::OpCode code, std::int64_t keys_max) const {
    return {.code = code,
            .keyspace = keyspace_,
            .number = keys_max,
            .key = part_->begin,
            .key2 = part_->end};
  }

  // Continues after the range that a call has covered.
  void advance(const ServerContext& server, const ResultValue& continuation) {
    if (continuation.kind == ValueKind::bytes) {
      part_->begin = continuation.bytes;
    } else {
      part_ = part_->end.empty() ? std::nullopt : scan_from(server, within_, part_->end);
    }
  }

 private:
  model::KeyspaceId keyspace_;
  ScanPart within_;
  std::optional<ScanPart> part_;
};

JobResult<RemainingKeys> keys_of_slot(const JobContext* job, base::ByteView word,
                                      std::string_view range_error) {
  const auto slot = codec::parse_resp_integer(word);
  if (job->server.options.cluster == nullptr) {
    return reject(text::kNoCluster);
  }
  if (!slot) {
    return reject(text::kNotInteger);
  }
  if (*slot < 0 || *slot >= codec::kSlots) {
    return reject(range_error);
  }
  const auto number = static_cast<std::uint32_t>(*slot);
  return RemainingKeys(job, ScanPart{codec::slot_begin(number), codec::slot_begin(number + 1)});
}

JobTask<> list_keys(JobContext* job, RemainingKeys remaining, base::ByteView pattern,
                    std::int64_t count_max = std::numeric_limits<std::int64_t>::max()) {
  std::string listed;
  std::int64_t count = 0;
  while (!remaining.empty() && count < count_max) {
    codec::Operation scan =
        remaining.operation(codec::OpCode::scan, std::min(kKeysPerCall, count_max - count));
    scan.value = pattern;
    job->call.add(scan);
    ResultReader reader(co_await job->submit());
    ResultValue page;
    ResultValue continuation;
    ResultValue keys;
    bool fits = reader.take(page) && page.kind == ValueKind::array && page.integer == 2 &&
                reader.take(continuation) && reader.take(keys) && keys.kind == ValueKind::array;
    for (std::int64_t i = 0; fits && i < keys.integer; ++i) {
      ResultValue key;
      fits = reader.take(key) && key.kind == ValueKind::bytes;
      codec::RespWriter(listed, job->reply.protocol()).bulk(key.bytes);
      ++count;
    }
    if (!fits) {
      co_return reject(text::kBadResults);
    }
    if (listed.size() > job->server.options.connection.output_bytes_max) {
      co_return reject("ERR the reply is larger than a client may be sent, use SCAN");
    }
    job->held_bytes = listed.size();
    remaining.advance(job->server, continuation);
  }
  job->reply.array(static_cast<std::size_t>(count));
  job->reply.out().append(listed);
  co_return {};
}

JobTask<> count_keys(JobContext* job, RemainingKeys remaining) {
  std::int64_t total = 0;
  while (!remaining.empty()) {
    job->call.add(remaining.operation(codec::OpCode::count, kCountedPerCall));
    ResultReader reader(co_await job->submit());
    ResultValue value;
    ResultValue continuation;
    bool fits = reader.take(value);
    if (fits && value.kind == ValueKind::array) {
      fits = value.integer == 2 && reader.take(continuation) &&
             continuation.kind == ValueKind::bytes && reader.take(value);
    }
    if (!fits || value.kind != ValueKind::integer) {
      co_return reject(text::kBadResults);
    }
    total += value.integer;
    remaining.advance(job->server, continuation);
  }
  job->reply.integer(total);
  co_return {};
}

}  // namespace

JobTask<> run_keys(JobContext* job, Arguments args) {
  if (args[1].empty()) {
    // A scan without a pattern returns every key, but Redis' empty pattern matches only the empty
    // key.
    std::string position;
    codec::append_position(position, job->client.database.partition, {});
    return list_keys(job, RemainingKeys(job, ScanPart{position, position + '\0'}), {});
  }
  return list_keys(job, RemainingKeys(job, args[1]), args[1] == "*" ? base::ByteView() : args[1]);
}

JobTask<> run_getkeysinslot(JobContext* job, Arguments args) {
  constexpr std::string_view kBadRange = "ERR Invalid slot or number of keys";
  OSTRAKA_CO_ASSIGN(const RemainingKeys keys, keys_of_slot(job, args[2], kBadRange));
  const auto count = codec::parse_resp_integer(args[3]);
  if (!count || *count < 0) {
    co_return reject(count ? kBadRange : text::kNotInteger);
  }
  co_return co_await list_keys(job, keys, {}, *count);
}

JobTask<> run_dbsize(JobContext* job, Arguments /*args*/) {
  return count_keys(job, RemainingKeys(job));
}

JobTask<> run_countkeysinslot(JobContext* job, Arguments args) {
  OSTRAKA_CO_ASSIGN(const RemainingKeys keys, keys_of_slot(job, args[2], "ERR Invalid slot"));
  co_return co_await count_keys(job, keys);
}

}  // namespace ostraka::gateway::resp
