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

// The common base: scans the keyspace, or one slot, in steps.
class FullScanJob : public Job {
 protected:
  // Returns false if there is nothing to scan.
  bool begin(const JobContext& context) {
    keyspace_ = context.client.database.keyspace;
    return go_to(context, {});
  }

  // Restricts the scan to the slot that `word` names. Returns false after writing a reply.
  bool begin_slot(const JobContext& context, base::ByteView word, std::string_view range_error) {
    keyspace_ = context.client.database.keyspace;
    const auto slot = codec::parse_resp_integer(word);
    if (context.server.options.cluster == nullptr) {
      context.reply.error(text::kNoCluster);
    } else if (!slot) {
      context.reply.error(text::kNotInteger);
    } else if (*slot < 0 || *slot >= codec::kSlots) {
      context.reply.error(range_error);
    } else {
      only(codec::slot_begin(static_cast<std::uint32_t>(*slot)),
           codec::slot_begin(static_cast<std::uint32_t>(*slot) + 1));
      return true;
    }
    return false;
  }

  void only(std::string first, std::string end) {
    part_ = {.begin = std::move(first), .end = std::move(end)};
    is_only_part_ = true;
  }

  // Continues after the range that a call has covered. Returns false at the end.
  bool proceed(const JobContext& context, const ResultValue& continuation) {
    if (continuation.kind == ValueKind::bytes) {
      part_.begin = continuation.bytes;
      return true;
    }
    return !part_.end.empty() && !is_only_part_ && go_to(context, part_.end);
  }

  [[nodiscard]] codec::Operation operation(codec::OpCode code, std::int64_t keys_max) const {
    return {.code = code,
            .keyspace = keyspace_,
            .number = keys_max,
            .key = part_.begin,
            .key2 = part_.end};
  }

 private:
  bool go_to(const JobContext& context, base::ByteView position) {
    auto part = scan_from(context.server, position);
    part_ = part.value_or(ScanPart());
    return part.has_value();
  }

  model::KeyspaceId keyspace_;
  ScanPart part_;
  bool is_only_part_ = false;
};

class KeysJob : public FullScanJob {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    bool has_part = begin(context);
    if (args[1].empty()) {
      // A scan without a pattern returns every key, but Redis' empty pattern matches only the empty
      // key.
      std::string position;
      codec::append_position(position, context.client.database.partition, {});
      only(position, position + '\0');
      has_part = true;
    } else if (args[1] != "*") {
      pattern_ = args[1];
    }
    return has_part ? ask(context) : finish(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    ResultValue page;
    ResultValue continuation;
    ResultValue keys;
    bool fits = reader.take(page) && page.kind == ValueKind::array && page.integer == 2 &&
                reader.take(continuation) && reader.take(keys) && keys.kind == ValueKind::array;
    codec::RespWriter listed(listed_, context.reply.protocol());
    for (std::int64_t i = 0; fits && i < keys.integer; ++i) {
      ResultValue key;
      fits = reader.take(key) && key.kind == ValueKind::bytes;
      listed.bulk(key.bytes);
      ++count_;
    }
    if (!fits) {
      context.reply.error(text::kBadResults);
      return JobNext::done;
    }
    if (listed_.size() > context.server.options.connection.output_bytes_max) {
      context.reply.error("ERR the reply is larger than a client may be sent, use SCAN");
      return JobNext::done;
    }
    return count_ < count_max_ && proceed(context, continuation) ? ask(context) : finish(context);
  }

  [[nodiscard]] std::size_t held_bytes() const override { return listed_.size(); }

 protected:
  JobNext ask(JobContext& context) {
    codec::Operation scan =
        operation(codec::OpCode::scan, std::min(kKeysPerCall, count_max_ - count_));
    scan.value = pattern_;
    context.call.add(scan);
    return JobNext::call;
  }

  JobNext finish(JobContext& context) {
    context.reply.array(static_cast<std::size_t>(count_));
    context.reply.out().append(listed_);
    return JobNext::done;
  }

  std::int64_t count_max_ = std::numeric_limits<std::int64_t>::max();

 private:
  std::string pattern_;
  std::string listed_;
  std::int64_t count_ = 0;
};

class GetkeysinslotJob final : public KeysJob {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    constexpr std::string_view kBadRange = "ERR Invalid slot or number of keys";
    if (!begin_slot(context, args[2], kBadRange)) {
      return JobNext::done;
    }
    const auto count = codec::parse_resp_integer(args[3]);
    if (!count || *count < 0) {
      context.reply.error(count ? kBadRange : text::kNotInteger);
      return JobNext::done;
    }
    count_max_ = *count;
    return count_max_ > 0 ? ask(context) : finish(context);
  }
};

class DbsizeJob : public FullScanJob {
 public:
  JobNext start(JobContext& context, Arguments /*words*/) override {
    return begin(context) ? ask(context) : finish(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    ResultValue value;
    ResultValue continuation;
    bool fits = reader.take(value);
    if (fits && value.kind == ValueKind::array) {
      fits = value.integer == 2 && reader.take(continuation) &&
             continuation.kind == ValueKind::bytes && reader.take(value);
    }
    if (!fits || value.kind != ValueKind::integer) {
      context.reply.error(text::kBadResults);
      return JobNext::done;
    }
    total_ += value.integer;
    return proceed(context, continuation) ? ask(context) : finish(context);
  }

 protected:
  JobNext ask(JobContext& context) {
    context.call.add(operation(codec::OpCode::count, kCountedPerCall));
    return JobNext::call;
  }

 private:
  JobNext finish(JobContext& context) {
    context.reply.integer(total_);
    return JobNext::done;
  }

  std::int64_t total_ = 0;
};

class CountkeysinslotJob final : public DbsizeJob {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    return begin_slot(context, args[2], "ERR Invalid slot") ? ask(context) : JobNext::done;
  }
};

}  // namespace

std::unique_ptr<Job> make_keys_job() { return std::make_unique<KeysJob>(); }
std::unique_ptr<Job> make_getkeysinslot_job() { return std::make_unique<GetkeysinslotJob>(); }
std::unique_ptr<Job> make_dbsize_job() { return std::make_unique<DbsizeJob>(); }
std::unique_ptr<Job> make_countkeysinslot_job() { return std::make_unique<CountkeysinslotJob>(); }

}  // namespace ostraka::gateway::resp
