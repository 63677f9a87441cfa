// SCAN: returns one page of keys in position order, and a cursor from which any node can continue
// (scan_cursor.h).
#include "base/glob.h"
#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "codec/multi_leader/steps.h"
#include "codec/resp/resp_number.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/version_gates.h"
#include "gateway/resp/types/key/scan_cursor.h"
#include "gateway/resp/types/key/scan_range.h"
#include "gateway/resp/types/type_names.h"

#include <algorithm>
#include <iterator>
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

class ScanJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    database_ = context.client.database;
    format_ = has_short_cursors(context.server) ? kShortCursors : kLongCursors;
    const auto number = codec::parse_resp_unsigned(args[1]);
    const auto cursor = number ? decode_cursor(in_own_order(context, *number)) : std::nullopt;
    if (!cursor) {
      return fail(context, "ERR invalid cursor");
    }
    if (!read_options(context, args)) {
      return JobNext::done;
    }
    from_ = cursor->tail;
    if (!cursor->anchor) {
      return ask_page(context);
    }
    anchor_number_ = *cursor->anchor;
    if (const std::string* known = context.server.cursors.find(anchor_number_); known != nullptr) {
      anchor_ = *known;
      from_.insert(0, anchor_);
      return ask_page(context);
    }
    phase_ = Phase::resolving;
    context.call.add({.code = codec::OpCode::get,
                      .keyspace = kCursorKeyspace,
                      .key = anchor_key(anchor_number_)});
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    switch (phase_) {
      case Phase::resolving:
        return resolve(context, reader);
      case Phase::paging:
        return take_page(context, reader);
      case Phase::storing:
        break;
    }
    return stored(context, reader);
  }

  // An anchor that another node has just stored must be found.
  bool needs_latest() const override { return phase_ == Phase::resolving; }
  bool bypasses_interactive_txn() const override { return phase_ != Phase::paging; }

 private:
  enum class Phase : std::uint8_t { resolving, paging, storing };

  static JobNext fail(JobContext& context, std::string_view error) {
    context.reply.error(error);
    return JobNext::done;
  }

  // Resharding changes the key order of databases 0 to 15. Obfuscating the cursors of the slot
  // order makes a cursor from the other order fail instead of skipping keys.
  [[nodiscard]] std::uint64_t in_own_order(const JobContext& context, std::uint64_t cursor) const {
    const bool differs = database_.partition == model::Partition::slots &&
                         database_.number < kDatabases && context.server.options.cluster == nullptr;
    return differs ? obfuscate_cursor(cursor) : cursor;
  }

  // Returns false after writing a reply.
  bool read_options(JobContext& context, Arguments args) {
    for (std::size_t i = 2; i < args.size(); i += 2) {
      if (i + 1 == args.size()) {
        context.reply.error(text::kSyntax);
        return false;
      }
      const base::ByteView value = args[i + 1];
      if (equals_ignoring_case(args[i], "match")) {
        pattern_ = value;
        has_pattern_ = true;
      } else if (equals_ignoring_case(args[i], "type")) {
        choose_type(context.server, value);
      } else if (equals_ignoring_case(args[i], "count")) {
        const auto count = codec::parse_resp_integer(value);
        if (!count || *count < 1) {
          context.reply.error(count ? text::kSyntax : text::kNotInteger);
          return false;
        }
        count_ = std::min<std::int64_t>(*count, context.server.options.scan_keys_max);
      } else {
        context.reply.error(text::kSyntax);
        return false;
      }
    }
    return true;
  }

  void choose_type(const ServerContext& server, base::ByteView name) {
    if (equals_ignoring_case(name, "conflict") &&
        server.info.cluster_version() >= model::kClusterVersionMultiLeader) {
      no_type_fits_ = false;
      type_ = codec::kScanConflicts;
      return;
    }
    const auto* const found = std::ranges::find_if(
        kTypeNames, [name](std::string_view each) { return equals_ignoring_case(name, each); });
    const auto type = static_cast<codec::DataType>(found - kTypeNames.begin());
    const bool any_type = has_collections(server);
    no_type_fits_ = found == kTypeNames.end() || (!any_type && type != codec::DataType::string);
    type_ =
        no_type_fits_ || !any_type ? std::nullopt : std::optional(static_cast<std::int64_t>(type));
  }

  JobNext resolve(JobContext& context, ResultReader& results) {
    ResultValue anchor;
    if (!results.take(anchor)) {
      return fail(context, text::kBadResults);
    }
    if (anchor.kind != ValueKind::bytes) {
      return fail(context, "ERR invalid cursor: it has expired or was never given; start at 0");
    }
    anchor_ = anchor.bytes;
    from_.insert(0, anchor_);
    // The anchor's expiry is unknown, so it is stored again before another cursor uses it.
    context.server.cursors.put(anchor_number_, anchor_, {});
    return ask_page(context);
  }

  JobNext ask_page(JobContext& context) {
    auto part = scan_from(context.server, from_);
    if (!part) {
      return finish(context, 0);
    }
    from_ = std::move(part->begin);
    end_ = std::move(part->end);
    return ask(context);
  }

  JobNext ask(JobContext& context) {
    phase_ = Phase::paging;
    context.call.add({.code = codec::OpCode::scan,
                      .keyspace = database_.keyspace,
                      .flags = type_ ? codec::kScanOfType : 0,
                      .number = count_,
                      .number2 = type_.value_or(0),
                      .key = from_,
                      .key2 = end_});
    return JobNext::call;
  }

  JobNext take_page(JobContext& context, ResultReader& results) {
    ResultValue page;
    ResultValue continuation;
    ResultValue keys;
    bool fits = results.take(page) && page.kind == ValueKind::array && page.integer == 2 &&
                results.take(continuation) && results.take(keys) && keys.kind == ValueKind::array;
    std::string last = from_;
    std::string position;
    for (std::int64_t i = 0; fits && i < keys.integer; ++i) {
      ResultValue key;
      fits = results.take(key) && key.kind == ValueKind::bytes;
      position.clear();
      codec::append_position(position, database_.partition, key.bytes);
      fits = fits && position >= last;
      last.swap(position);
      list(context, key.bytes);
    }
    // Continue after the scanned keys, or after the requested range.
    const base::ByteView next_one =
        continuation.kind == ValueKind::bytes ? continuation.bytes : base::ByteView(end_);
    if (!fits || (!next_one.empty() && last >= next_one)) {
      return fail(context, text::kBadResults);
    }
    const auto rest = next_one.empty() ? std::nullopt : scan_from(context.server, next_one);
    if (!rest) {
      return finish(context, 0);
    }
    if (database_.is_sharded() && keys.integer == 0) {
      from_ = rest->begin;
      separator_ = from_;
      return ++empty_pages_ < kEmptyPagesMax ? ask_page(context) : hand_out(context);
    }
    return hand_out(context, last, rest->begin);
  }

  void list(JobContext& context, base::ByteView key) {
    if (!no_type_fits_ && (!has_pattern_ || base::glob_matches(pattern_, key))) {
      codec::RespWriter(listed_, context.reply.protocol()).bulk(key);
      ++found_;
    }
  }

  // Ends the page between two positions, or extends it to the end of their slot.
  JobNext hand_out(JobContext& context, base::ByteView last, base::ByteView next_one) {
    separator_ = separator_of(last, next_one);
    if (database_.partition == model::Partition::slots &&
        separator_.size() > format_.direct_bytes_max && ++slot_calls_ <= kSlotCallsMax) {
      from_ = next_one;
      end_ = codec::slot_begin(codec::slot_of(codec::key_at(database_.partition, from_)) + 1U);
      count_ = kSlotKeysPerCall;
      return ask(context);
    }
    return hand_out(context);
  }

  // Encodes the separator as a cursor. A long separator needs a stored anchor.
  JobNext hand_out(JobContext& context) {
    if (separator_.size() <= format_.direct_bytes_max) {
      return finish(context, encode_direct(format_, separator_));
    }
    const bool same_anchor = !anchor_.empty() && separator_.starts_with(anchor_) &&
                             separator_.size() > anchor_.size() &&
                             separator_.size() - anchor_.size() <= format_.tail_bytes_max;
    if (!same_anchor) {
      anchor_ = anchor_of(separator_);
    }
    const base::Duration lifetime = context.server.options.cursor_lifetime;
    const std::int64_t now = context.server.router.log_time_now().as_milliseconds();
    const auto known = context.server.cursors.number_of(
        anchor_, base::WallTime::from_milliseconds(now + lifetime.as_milliseconds() / 2));
    // An anchor that was stored for a long cursor may have a number that a short cursor cannot
    // hold.
    if (known && *known < format_.anchor_numbers()) {
      return finish(context, encode_anchored(format_, *known,
                                             base::ByteView(separator_).substr(anchor_.size())));
    }
    phase_ = Phase::storing;
    lives_until_ = now + lifetime.as_milliseconds();
    return store(context);
  }

  // Stores the anchor if the number is free; otherwise extends the TTL of the existing record.
  JobNext store(JobContext& context) {
    anchor_number_ = anchor_number(format_, anchor_, probe_);
    const std::string key = anchor_key(anchor_number_);
    context.call.add({.code = codec::OpCode::set,
                      .keyspace = kCursorKeyspace,
                      .flags = codec::kSetIfAbsent | codec::kSetGet,
                      .expiry_ms = lives_until_,
                      .key = key,
                      .value = anchor_});
    context.call.add({.code = codec::OpCode::expire_at,
                      .keyspace = kCursorKeyspace,
                      .flags = codec::kExpireIfGreater,
                      .expiry_ms = lives_until_,
                      .key = key});
    return JobNext::call;
  }

  JobNext stored(JobContext& context, ResultReader& results) {
    ResultValue before;
    if (!results.take(before) || before.kind == ValueKind::failure) {
      return fail(context, text::kBadResults);
    }
    if (before.kind == ValueKind::bytes && before.bytes != anchor_) {
      if (++probe_ == kProbesMax) {
        return fail(context, "BUSY too many SCAN cursors are open, try again");
      }
      return store(context);
    }
    context.server.cursors.put(anchor_number_, anchor_,
                               base::WallTime::from_milliseconds(lives_until_));
    return finish(context, encode_anchored(format_, anchor_number_,
                                           base::ByteView(separator_).substr(anchor_.size())));
  }

  JobNext finish(JobContext& context, std::uint64_t cursor) {
    context.reply.array(2);
    context.reply.bulk(std::to_string(in_own_order(context, cursor)));
    context.reply.array(found_);
    context.reply.out().append(listed_);
    return JobNext::done;
  }

  Phase phase_ = Phase::paging;
  SelectedDatabase database_;
  CursorFormat format_ = kLongCursors;  // of the returned cursor
  bool has_pattern_ = false;
  std::string pattern_;
  bool no_type_fits_ = false;
  std::optional<std::int64_t> type_;  // a DataType or kScanConflicts; none: any
  std::int64_t count_ = kDefaultCount;
  std::string from_;    // the page's first possible position
  std::string end_;     // end of the requested range; empty: unbounded
  std::string anchor_;  // of the request's cursor, later of the returned cursor
  std::uint32_t anchor_number_ = 0;
  std::uint32_t probe_ = 0;
  std::int64_t lives_until_ = 0;
  std::string separator_;
  std::string listed_;
  std::size_t found_ = 0;
  std::uint32_t slot_calls_ = 0;
  std::uint32_t empty_pages_ = 0;
};

}  // namespace

std::unique_ptr<Job> make_scan_job() { return std::make_unique<ScanJob>(); }

}  // namespace ostraka::gateway::resp
