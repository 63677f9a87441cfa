// SCAN: returns one page of keys in position order, and a cursor from which any node can continue
// (scan_cursor.h).
#include "base/glob.h"
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "codec/multi_leader/steps.h"
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/version_gates.h"
#include "gateway/resp/types/key/scan_cursor.h"
#include "gateway/resp/types/key/scan_range.h"
#include "gateway/resp/types/type_names.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// The internal keyspace that stores anchors.
constexpr model::KeyspaceId kCursorKeyspace = model::KeyspaceId(0xffff'0001U);
constexpr std::int64_t kDefaultCount = 10;
constexpr std::uint32_t kProbesMax = 16;
// A page that would end inside a slot is extended to the slot's end, this many keys per call. Its
// cursor then needs no anchor; otherwise every slot would store its own anchor.
constexpr std::int64_t kSlotKeysPerCall = 64;
constexpr std::uint32_t kSlotCallsMax = 16;
// The number of empty shards that one page may skip.
constexpr std::uint32_t kEmptyPagesMax = 64;

std::string anchor_key(std::uint32_t number) {
  std::string key;
  for (const unsigned shift : {24U, 16U, 8U, 0U}) {
    key.push_back(static_cast<char>((number >> shift) & 0xffU));
  }
  return key;
}

struct KeyScanOptions {
  JobResult<> read(const ServerContext& server, Arguments args) {
    ArgumentCursor in(args.subspan(2));
    while (in.has_more()) {
      if (in.take("match", 1)) {
        pattern = in.word();
      } else if (in.take("type", 1)) {
        choose_type(server, in.word());
      } else if (in.take("count", 1)) {
        const std::int64_t count = in.integer();
        in.require(count >= 1);
        limit = std::min<std::int64_t>(count, server.options.scan_keys_max);
      } else {
        in.fail();
      }
    }
    return reject_if(in.error());
  }

  void choose_type(const ServerContext& server, base::ByteView name) {
    if (equals_ignoring_case(name, "conflict") &&
        server.info.cluster_version() >= model::kClusterVersionMultiLeader) {
      no_type_fits = false;
      type = codec::kScanConflicts;
      return;
    }
    const std::optional<codec::DataType> named = type_named(name);
    const bool any_type = has_collections(server);
    no_type_fits = !named || (!any_type && *named != codec::DataType::string);
    type = named && any_type ? std::optional(static_cast<std::int64_t>(*named)) : std::nullopt;
  }

  // The marks of conflicts are not stored at the positions of their keys.
  [[nodiscard]] ScanPart positions(model::Partition partition) const {
    return pattern && type != codec::kScanConflicts ? positions_matching(partition, *pattern)
                                                    : ScanPart();
  }

  [[nodiscard]] bool lists(base::ByteView key) const {
    return !no_type_fits && (!pattern || base::glob_matches(*pattern, key));
  }

  std::optional<base::ByteView> pattern;
  bool no_type_fits = false;
  std::optional<std::int64_t> type;  // a DataType or kScanConflicts; none: any
  std::int64_t limit = kDefaultCount;
};

struct KeyPage {
  std::string listed;
  std::size_t found = 0;
  std::optional<std::string> separator;  // where the next page begins; none at the end
};

// A migration can change the key order. Obfuscating the cursors of the order that the database did
// not begin with makes a cursor from the other order fail instead of skipping keys.
std::uint64_t in_own_order(const ServerContext& server, const SelectedDatabase& database,
                           std::uint64_t cursor) {
  const bool differs =
      database.number < kDatabases
          ? database.partition == model::Partition::slots && server.options.cluster == nullptr
          : server.router.database(database.number).value_or(router::Database()).is_repartitioned;
  return differs ? obfuscate_cursor(cursor) : cursor;
}

JobTask<std::string> find_anchor(JobContext* job, std::uint32_t number) {
  if (const std::string* known = job->server.cursors.find(number); known != nullptr) {
    co_return *known;
  }
  job->needs_latest = true;  // an anchor that another node has just stored must be found
  job->bypasses_interactive_txn = true;
  job->call.add(
      {.code = codec::OpCode::get, .keyspace = kCursorKeyspace, .key = anchor_key(number)});
  ResultReader results(co_await job->submit());
  job->needs_latest = false;
  job->bypasses_interactive_txn = false;
  ResultValue anchor;
  if (!results.take(anchor)) {
    co_return reject(text::kBadResults);
  }
  if (anchor.kind != ValueKind::bytes) {
    co_return reject("ERR invalid cursor: it has expired or was never given; start at 0");
  }
  // The anchor's expiry is unknown, so it is stored again before another cursor uses it.
  job->server.cursors.put(number, anchor.bytes, {});
  co_return std::string(anchor.bytes);
}

JobTask<KeyPage> read_key_page(JobContext* job, SelectedDatabase database, KeyScanOptions options,
                               CursorFormat format, std::string from) {
  const ScanPart within = options.positions(database.partition);
  KeyPage page;
  std::uint32_t slot_calls = 0;
  std::uint32_t empty_pages = 0;
  for (std::optional<ScanPart> part = scan_from(job->server, within, from); part.has_value();) {
    job->call.add({.code = codec::OpCode::scan,
                   .keyspace = database.keyspace,
                   .flags = options.type ? codec::kScanOfType : 0,
                   .number = options.limit,
                   .number2 = options.type.value_or(0),
                   .key = part->begin,
                   .key2 = part->end});
    ResultReader results(co_await job->submit());
    ResultValue pair;
    ResultValue continuation;
    ResultValue keys;
    bool fits = results.take(pair) && pair.kind == ValueKind::array && pair.integer == 2 &&
                results.take(continuation) && results.take(keys) && keys.kind == ValueKind::array;
    std::string last = part->begin;
    std::string position;
    for (std::int64_t i = 0; fits && i < keys.integer; ++i) {
      ResultValue key;
      fits = results.take(key) && key.kind == ValueKind::bytes;
      position.clear();
      codec::append_position(position, database.partition, key.bytes);
      fits = fits && position >= last;
      last.swap(position);
      if (options.lists(key.bytes)) {
        codec::RespWriter(page.listed, job->reply.protocol()).bulk(key.bytes);
        ++page.found;
      }
    }
    // Continue after the scanned keys, or after the requested range.
    const base::ByteView next_one =
        continuation.kind == ValueKind::bytes ? continuation.bytes : base::ByteView(part->end);
    if (!fits || (!next_one.empty() && last >= next_one)) {
      co_return reject(text::kBadResults);
    }
    const auto rest = next_one.empty() ? std::nullopt : scan_from(job->server, within, next_one);
    if (!rest) {
      break;
    }
    if (database.is_sharded() && keys.integer == 0) {
      if (++empty_pages == kEmptyPagesMax) {
        page.separator = rest->begin;
        break;
      }
      part = rest;
      continue;
    }
    // The page ends between two positions, or a scan of all slots extends it to the slot's end.
    std::string separator(separator_of(last, rest->begin));
    if (database.partition != model::Partition::slots || !within.begin.empty() ||
        separator.size() <= format.direct_bytes_max || ++slot_calls > kSlotCallsMax) {
      page.separator = std::move(separator);
      break;
    }
    const std::uint32_t slot = codec::slot_of(codec::key_at(database.partition, rest->begin));
    part = {.begin = rest->begin, .end = codec::slot_begin(slot + 1)};
    options.limit = kSlotKeysPerCall;
  }
  co_return page;
}

// Returns the number under which the anchor is stored for at least half a cursor's lifetime.
JobTask<std::uint32_t> store_anchor(JobContext* job, CursorFormat format, std::string anchor) {
  const base::Duration lifetime = job->server.options.cursor_lifetime;
  const std::int64_t now = job->server.router.log_time_now().as_milliseconds();
  const auto known = job->server.cursors.number_of(
      anchor, base::WallTime::from_milliseconds(now + lifetime.as_milliseconds() / 2));
  // An anchor that was stored for a long cursor may have a number that a short cursor cannot
  // hold.
  if (known && *known < format.anchor_numbers()) {
    co_return *known;
  }
  job->bypasses_interactive_txn = true;
  const std::int64_t lives_until = now + lifetime.as_milliseconds();
  for (std::uint32_t probe = 0; probe < kProbesMax; ++probe) {
    const std::uint32_t number = anchor_number(format, anchor, probe);
    const std::string key = anchor_key(number);
    // Stores the anchor if the number is free; otherwise extends the TTL of the existing record.
    job->call.add({.code = codec::OpCode::set,
                   .keyspace = kCursorKeyspace,
                   .flags = codec::kSetIfAbsent | codec::kSetGet,
                   .expiry_ms = lives_until,
                   .key = key,
                   .value = anchor});
    job->call.add({.code = codec::OpCode::expire_at,
                   .keyspace = kCursorKeyspace,
                   .flags = codec::kExpireIfGreater,
                   .expiry_ms = lives_until,
                   .key = key});
    ResultReader results(co_await job->submit());
    ResultValue before;
    if (!results.take(before) || before.kind == ValueKind::failure) {
      co_return reject(text::kBadResults);
    }
    if (before.kind != ValueKind::bytes || before.bytes == anchor) {
      job->server.cursors.put(number, anchor, base::WallTime::from_milliseconds(lives_until));
      co_return number;
    }
  }
  co_return reject("BUSY too many SCAN cursors are open, try again");
}

// A long separator needs a stored anchor. `anchor` is that of the request's cursor, if any.
JobTask<std::uint64_t> cursor_at(JobContext* job, CursorFormat format, std::string separator,
                                 std::string anchor) {
  if (separator.size() <= format.direct_bytes_max) {
    co_return encode_direct(format, separator);
  }
  const bool same_anchor = !anchor.empty() && separator.starts_with(anchor) &&
                           separator.size() > anchor.size() &&
                           separator.size() - anchor.size() <= format.tail_bytes_max;
  if (!same_anchor) {
    anchor = anchor_of(separator);
  }
  OSTRAKA_CO_ASSIGN(const std::uint32_t number, co_await store_anchor(job, format, anchor));
  co_return encode_anchored(format, number, base::ByteView(separator).substr(anchor.size()));
}

}  // namespace

JobTask<> run_scan(JobContext* job, Arguments args) {
  const SelectedDatabase database = job->client.database;
  const CursorFormat format = has_short_cursors(job->server) ? kShortCursors : kLongCursors;
  const auto number = codec::parse_resp_unsigned(args[1]);
  const auto cursor =
      number ? decode_cursor(in_own_order(job->server, database, *number)) : std::nullopt;
  if (!cursor) {
    co_return reject("ERR invalid cursor");
  }
  KeyScanOptions options;
  OSTRAKA_CO_TRY(options.read(job->server, args));
  std::string anchor;
  if (cursor->anchor) {
    OSTRAKA_CO_ASSIGN(anchor, co_await find_anchor(job, *cursor->anchor));
  }
  OSTRAKA_CO_ASSIGN(const KeyPage page,
                    co_await read_key_page(job, database, options, format, anchor + cursor->tail));
  std::uint64_t next = 0;
  if (page.separator.has_value()) {
    OSTRAKA_CO_ASSIGN(next, co_await cursor_at(job, format, *page.separator, anchor));
  }
  job->reply.array(2);
  job->reply.bulk(std::to_string(in_own_order(job->server, database, next)));
  job->reply.array(page.found);
  job->reply.out().append(page.listed);
  co_return {};
}

}  // namespace ostraka::gateway::resp
