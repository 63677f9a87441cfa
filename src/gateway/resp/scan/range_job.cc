// OSTRAKA.RANGE and OSTRAKA.DELRANGE. Each handles one page of a key range, and replies with the
// bound at which to continue. Design: docs/design/0058.
#include "gateway/resp/scan/range_job.h"

#include "base/glob.h"
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "codec/command/scan_flags.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/resp/acl/authentication.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/etcd/etcd_job.h"
#include "gateway/resp/txn/transaction_plan.h"
#include "gateway/resp/types/key/scan_range.h"
#include "gateway/resp/types/type_names.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace ostraka::gateway::resp {
namespace {

constexpr std::int64_t kRangeKeysDefault = 100;
// What a shard examines in one step at most, and so the largest batch of deletes.
constexpr std::int64_t kRangeStepKeys = 1000;
// A page ends with the step that reaches either limit.
constexpr std::size_t kRangePageBytes = std::size_t{1} << 20;
constexpr int kRangeStepsMax = 16;
constexpr std::size_t kRangeEntryOverhead = 48;  // the framing and the type name in a reply
constexpr int kEtcdReverseStepsMax = 64;
constexpr std::int64_t kReleasedEtcdTxnOperations = 128;

struct RangeQuery {
  // The keys [begin, end). An empty `end` is unbounded.
  std::string begin;
  std::string end;
  bool is_empty = false;
  std::string slot;  // precedes each key in its position; empty unless the keyspace has slots
  std::int64_t limit = 0;
  std::optional<codec::DataType> type;
  bool is_reverse = false;
  bool with_values = false;
  bool deletes = false;
};

struct RangeEntry {
  std::string key;
  codec::DataType type = codec::DataType::string;
  std::optional<std::string> value = {};

  [[nodiscard]] std::size_t bytes() const { return key.size() + (value ? value->size() : 0); }
};

struct RangePage {
  std::deque<RangeEntry> entries;
  std::size_t bytes = 0;
  std::string next;  // the bound at which to continue; empty at the end of the range
};

// The first key above a bound as in ZRANGEBYLEX; nullopt if the bound is above all keys.
std::optional<std::string> read_range_bound(ArgumentCursor& in, bool is_max) {
  const base::ByteView word = in.word();
  if (word == "-" || word == "+") {
    return word == "-" ? std::optional(std::string()) : std::nullopt;
  }
  if (!word.starts_with('[') && !word.starts_with('(')) {
    in.fail("ERR min or max not valid string range item");
    return std::nullopt;
  }
  // Further bytes do not change how the bound compares with any key.
  std::string key(word.substr(1, kKeyBytesMax + 1));
  return word.starts_with('[') == is_max ? key + '\0' : key;
}

void read_range_options(const ServerContext& server, ArgumentCursor& in, RangeQuery& query) {
  while (in.has_more()) {
    if (in.take("limit", 1)) {
      query.limit =
          std::min<std::int64_t>(in.integer_from(1, "ERR LIMIT must be a positive integer"),
                                 query.deletes ? kRangeStepKeys : server.options.scan_keys_max);
    } else if (!query.deletes && in.take("rev")) {
      query.is_reverse = true;
    } else if (!query.deletes && in.take("withvalues")) {
      query.with_values = true;
    } else if (!query.deletes && in.take("type", 1)) {
      query.type = in.value_of(type_named(in.word()), "ERR unknown type name");
    } else {
      in.fail();
    }
  }
}

JobResult<RangeQuery> read_range_query(const JobContext& job, Arguments args) {
  RangeQuery query;
  query.deletes = job.id == CommandId::ostraka_delrange;
  query.limit = query.deletes ? kRangeStepKeys : kRangeKeysDefault;
  ArgumentCursor in(args.subspan(1));
  const std::optional<std::string> begin = read_range_bound(in, false);
  const std::optional<std::string> end = read_range_bound(in, true);
  read_range_options(job.server, in, query);
  OSTRAKA_TRY(reject_if(in.error()));
  query.begin = begin.value_or("");
  query.end = end.value_or("");
  query.is_empty = !begin || (end && *begin >= *end);
  if (job.client.database.partition == model::Partition::slots) {
    const base::ByteView tagged = through_hash_tag(query.begin);
    if (tagged.empty() || !end || *end > base::prefix_end(tagged)) {
      return reject("ERR '" + std::string(spec_of(job.id).name) +
                    "' in a keyspace with slots needs bounds that begin with the same text up to "
                    "the end of a {tag}");
    }
    query.slot = codec::slot_begin(codec::slot_of(tagged));
  }
  if (query.type && !has_collections(job.server)) {
    return reject(version_error(job.server, text::kNoCollections));
  }
  if (query.with_values && job.server.info.cluster_version() < codec::kClusterVersionTypedScans) {
    return reject(
        version_error(job.server, "ERR WITHVALUES needs cluster version 6: upgrade every node"));
  }
  return query;
}

// Adds the results of a scan operation to the page. Returns the position at which the scan
// continues, or an empty string at its end.
JobResult<std::string> take_range_step(base::ByteView results, const RangeQuery& query,
                                       RangePage& page) {
  using codec::ValueKind;
  codec::ResultReader reader(results);
  codec::ResultValue item;
  codec::ResultValue next;
  bool fits = reader.take(item) && item.kind == ValueKind::array && reader.take(next) &&
              reader.take(item) && item.kind == ValueKind::array;
  while (fits && reader.take(item)) {
    RangeEntry entry{.key = std::string(item.bytes)};
    if (query.with_values) {
      codec::ResultValue type;
      fits = reader.take(type) && type.kind == ValueKind::integer && reader.take(item);
      entry.type = static_cast<codec::DataType>(type.integer);
      if (item.kind == ValueKind::bytes) {
        entry.value.emplace(item.bytes);
      }
    }
    page.bytes += entry.bytes();
    page.entries.push_back(std::move(entry));
  }
  const base::ByteView position = next.kind == ValueKind::bytes ? next.bytes : base::ByteView();
  if (!fits || (!position.empty() && !position.starts_with(query.slot))) {
    return reject(text::kBadResults);
  }
  return std::string(position);
}

JobTask<RangePage> read_shard_range(JobContext* job, RangeQuery query) {
  std::string begin = query.slot + query.begin;
  std::string end = query.slot + query.end;
  // With cold data, a short page is better than a command that misses its deadline.
  const base::Instant late =
      job->server.executor.now() +
      base::Duration::milliseconds(job->server.options.call_deadline.as_milliseconds() / 4);
  RangePage page;
  std::int64_t examined_least = 1;  // grows while the steps find nothing
  for (int step = 1;; ++step) {
    const std::int64_t found = std::ssize(page.entries);
    job->call.add(
        {.code = query.is_reverse ? codec::OpCode::scan_reverse : codec::OpCode::scan,
         .keyspace = job->client.database.keyspace,
         .flags = (query.type ? codec::kScanOfType : 0) |
                  (query.with_values ? codec::kScanWithTypedValues : 0),
         .number = std::min(std::max(query.limit - found, examined_least), kRangeStepKeys),
         .number2 = query.type ? std::to_underlying(*query.type) : 0,
         .key = begin,
         .key2 = end});
    const base::ByteView results = co_await job->submit();
    OSTRAKA_CO_ASSIGN(std::string next, take_range_step(results, query, page));
    job->held_bytes = page.bytes;
    if (std::ssize(page.entries) > query.limit) {
      const auto first_omitted = page.entries.begin() + query.limit;
      page.next = "[" + first_omitted->key;
      page.entries.erase(first_omitted, page.entries.end());
      co_return page;
    }
    if (next.empty()) {
      co_return page;
    }
    // The keys of one step are in one shard, so their deletion needs no cross-shard transaction.
    const bool is_full = std::ssize(page.entries) == query.limit || page.bytes >= kRangePageBytes ||
                         (query.deletes && !page.entries.empty());
    if (is_full || step == kRangeStepsMax || job->server.executor.now() >= late) {
      page.next = (query.is_reverse ? "(" : "[") + next.substr(query.slot.size());
      co_return page;
    }
    (query.is_reverse ? end : begin) = std::move(next);
    if (std::ssize(page.entries) == found) {
      examined_least = std::min(examined_least * 4, kRangeStepKeys);
    }
  }
}

// The store reads only forwards. So a reverse page, like etcd's descending Range, reads the whole
// range at one revision and keeps its end.
JobTask<RangePage> read_etcd_range(JobContext* job, RangeQuery query) {
  // No key is empty, and to etcd the end "\0" means no end.
  const std::string zero(1, '\0');
  RangePage page;
  if (query.end == zero ||
      query.type.value_or(codec::DataType::string) != codec::DataType::string) {
    co_return page;
  }
  etcd::RangeStepRequest request;
  request.range = {.key = std::max(query.begin, zero),
                   .range_end = std::max(query.end, zero),
                   .limit = query.is_reverse ? 0 : query.limit,
                   .keys_only = !query.with_values};
  request.stop_at_limit = true;
  for (int steps = 0; steps < kEtcdReverseStepsMax; ++steps) {
    OSTRAKA_CO_ASSIGN(auto step, co_await call_etcd<etcd::RangeStepResponse>(
                                     job, etcd::CommandKind::range_step, etcd::encode(request)));
    for (etcd::KeyValue& each : step.kvs) {
      RangeEntry entry{.key = std::move(each.key), .value = std::move(each.value)};
      page.bytes += entry.bytes();
      page.entries.insert(query.is_reverse ? page.entries.begin() : page.entries.end(),
                          std::move(entry));
    }
    if (!query.is_reverse) {
      page.next = step.next_key.empty() ? std::string() : "[" + step.next_key;
      co_return page;
    }
    while (std::ssize(page.entries) > query.limit ||
           (page.entries.size() > 1 && page.bytes > kRangePageBytes)) {
      page.next = "[" + page.entries.back().key;
      page.bytes -= page.entries.back().bytes();
      page.entries.pop_back();
    }
    if (step.next_key.empty()) {
      co_return page;
    }
    job->held_bytes = page.bytes;
    request.range.revision = step.revision;
    request.resume_key = std::move(step.next_key);
  }
  co_return reject(
      "ERR REV in an etcd keyspace reads the whole range, and this range is too large: narrow it");
}

// A page that lacked the forbidden keys would look complete, so one such key fails the command.
JobTask<RangePage> read_permitted_range(JobContext* job, RangeQuery query) {
  if (query.is_empty) {
    co_return RangePage();
  }
  const auto read = job->client.database.is_etcd ? read_etcd_range : read_shard_range;
  OSTRAKA_CO_ASSIGN(RangePage page, co_await read(job, query));
  if (query.with_values || query.deletes) {
    for (const RangeEntry& entry : page.entries) {
      OSTRAKA_CO_TRY(reject_if(key_permission_error(job->server, job->client, entry.key,
                                                    query.with_values, query.deletes)));
    }
  }
  co_return page;
}

JobTask<std::int64_t> delete_shard_keys(JobContext* job, const RangePage* page) {
  if (job->server.router.refuse_write()) {
    co_return reject(error_reply({base::ErrorCode::busy, {}}, Effect::may_write));
  }
  for (const RangeEntry& entry : page->entries) {
    job->call.add({.code = codec::OpCode::remove,
                   .keyspace = job->client.database.keyspace,
                   .key = entry.key});
  }
  add_writer_id(job->client, job->call);
  codec::ResultReader results(co_await job->submit());
  std::int64_t deleted = 0;
  for (std::size_t i = 0; i < page->entries.size(); ++i) {
    codec::ResultValue result;
    if (results.take(result) && result.kind == codec::ValueKind::failure) {
      co_return reject(failure_reply(static_cast<codec::Failure>(result.integer)));
    }
    if (result.kind != codec::ValueKind::integer) {
      co_return reject(text::kBadResults);
    }
    deleted += result.integer;
  }
  co_return deleted;
}

// Names each key, because a DeleteRange of the whole page would also delete keys that were written
// since it was read, and whose permissions were not checked.
JobTask<std::int64_t> delete_etcd_keys(JobContext* job, const RangePage* page) {
  etcd::TxnRequest txn;
  for (const RangeEntry& entry : page->entries) {
    txn.success.push_back({etcd::DeleteRangeRequest{.key = entry.key}});
  }
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse result, co_await call_etcd_txn(job, txn));
  co_return deleted_by(result);
}

void begin_range_reply(const RangePage& page, codec::RespWriter& reply) {
  reply.array(2);
  page.next.empty() ? reply.null() : reply.bulk(page.next);
}

}  // namespace

JobTask<> run_range(JobContext* job, Arguments args) {
  OSTRAKA_CO_ASSIGN(const RangeQuery query, read_range_query(*job, args));
  OSTRAKA_CO_ASSIGN(const RangePage page, co_await read_permitted_range(job, query));
  job->reply.out().reserve(page.bytes + page.entries.size() * kRangeEntryOverhead);
  begin_range_reply(page, job->reply);
  job->reply.array(page.entries.size());
  for (const RangeEntry& entry : page.entries) {
    if (!query.with_values) {
      job->reply.bulk(entry.key);
      continue;
    }
    job->reply.array(3);
    job->reply.bulk(entry.key);
    job->reply.bulk(type_name_of(entry.type));
    entry.value ? job->reply.bulk(*entry.value) : job->reply.null();
  }
  co_return {};
}

JobTask<> run_delrange(JobContext* job, Arguments args) {
  OSTRAKA_CO_ASSIGN(RangeQuery query, read_range_query(*job, args));
  const bool is_etcd = job->client.database.is_etcd;
  if (is_etcd && job->server.info.cluster_version() < model::kClusterVersionEtcdRecovery) {
    query.limit = std::min(query.limit, kReleasedEtcdTxnOperations);
  }
  job->needs_latest = true;  // a stale replica would omit keys, and the range would look deleted
  OSTRAKA_CO_ASSIGN(const RangePage page, co_await read_permitted_range(job, query));
  std::int64_t deleted = 0;
  if (!page.entries.empty()) {
    // Not a call through a function pointer: GCC 16.2 crashes when that is awaited here.
    auto removal = is_etcd ? delete_etcd_keys(job, &page) : delete_shard_keys(job, &page);
    OSTRAKA_CO_ASSIGN(deleted, co_await std::move(removal));
  }
  begin_range_reply(page, job->reply);
  job->reply.integer(deleted);
  co_return {};
}

}  // namespace ostraka::gateway::resp
