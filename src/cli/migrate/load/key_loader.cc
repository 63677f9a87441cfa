#include "cli/migrate/load/key_loader.h"

#include "base/assert.h"
#include "base/hash.h"
#include "codec/cluster/position.h"
#include "codec/rdb/encoding.h"
#include "codec/rdb/hash_with_expiries.h"
#include "codec/rdb/value.h"
#include "codec/types/repeated_key.h"
#include "codec/types/score.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <set>
#include <span>
#include <utility>

namespace ostraka::migrate {
namespace {

constexpr std::size_t kUnchunkedBytesMax = std::size_t{1} << 20;
// A longer string gains nothing from sharing a command.
constexpr std::size_t kShortStringBytesMax = std::size_t{64} << 10;
// A connection commits one log entry at a time, so a single connection leaves the cluster idle.
constexpr std::size_t kConnectionsMin = 4;
// The limits of one pipeline. Plain strings share their commands, and are counted separately.
constexpr std::size_t kPlainStringsMax = 8192;
constexpr std::size_t kRequestsMax = 500;
constexpr std::size_t kBytesMax = std::size_t{1} << 20;
// The limits of one command for a large collection.
constexpr std::size_t kChunkItems = 1000;
constexpr std::size_t kChunkBytes = std::size_t{256} << 10;
// The target repeats a key in each row. These limit a long key's length times the rows of one
// command, and are far below codec::kRepeatedKeyBytesMax because many commands are in flight.
constexpr std::size_t kUnchunkedKeyBytesMax = std::size_t{64} << 20;
constexpr std::size_t kChunkKeyBytes = std::size_t{16} << 20;

// Appends list items unless they are already present. Returns 0 if earlier items are missing.
constexpr std::string_view kPushOnce =
    "local n=redis.call('LLEN',KEYS[1]) local b=tonumber(ARGV[1]) if n<b then return 0 end "
    "if n==b then redis.call('RPUSH',KEYS[1],unpack(ARGV,2)) end return 1";
// The same for the bytes of a string. A script's memory is limited to 64 MB. A part of only zeros
// is sent as its last byte and that byte's offset.
constexpr std::size_t kAppendedBytes = std::size_t{16} << 20;
constexpr std::string_view kAppendOnce =
    "local n=redis.call('STRLEN',KEYS[1]) local b=tonumber(ARGV[1]) if n<b then return 0 end "
    "if n==b and ARGV[3] then redis.call('SETRANGE',KEYS[1],ARGV[3],ARGV[2]) "
    "elseif n==b then redis.call('APPEND',KEYS[1],ARGV[2]) end return 1";
// The same for stream entries, each preceded by its argument count. With separate XADD commands, a
// rejected entry could not be retried once a later entry had been added.
constexpr std::string_view kAddOnce =
    "local n=redis.call('XLEN',KEYS[1]) local b=tonumber(ARGV[1]) if n<b then return 0 end "
    "local i=2 while n==b and i<=#ARGV do local m=tonumber(ARGV[i]) "
    "redis.call('XADD',KEYS[1],unpack(ARGV,i+1,i+m)) i=i+m+1 end return 1";

struct StringValue final : rdb::Visitor {
  void on_item(std::string item) override { value = std::move(item); }
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(rdb::StreamEntry /*entry*/) override {}
  void on_stream(rdb::StreamState /*state*/) override {}

  std::string value;
};

// Nothing if the value has another type, is long or is damaged.
std::optional<std::string> short_string_of(const rdb::FileItem& piece) {
  StringValue string;
  base::Reader in(piece.value);
  const bool is_short =
      piece.value.size() <= kShortStringBytesMax &&
      rdb::type_of(piece.form, piece.dialect) == codec::DataType::string &&
      rdb::read_value(piece.form, in, kShortStringBytesMax, string, piece.dialect) && in.finished();
  return is_short ? std::optional(std::move(string.value)) : std::nullopt;
}

// Counts at least the rows that a value gets in the target.
struct RowCounter final : rdb::Visitor {
  void on_item(std::string item) override { rows += 1 + (item.size() / codec::kStringBytesPerRow); }
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(rdb::StreamEntry /*entry*/) override { ++rows; }
  void on_stream(rdb::StreamState state) override {
    for (const rdb::StreamGroup& group : state.groups) {
      rows += 1 + group.consumers.size() + group.pending.size();
    }
  }

  std::size_t rows = 0;
};

// A damaged value is left to the target, which refuses it.
bool repeats_key_too_often(const rdb::FileItem& piece) {
  if (piece.key.size() <= codec::kShortKeyBytes) {
    return false;
  }
  RowCounter counter;
  base::Reader in(piece.value);
  return rdb::read_value(piece.form, in, std::numeric_limits<std::size_t>::max(), counter,
                         piece.dialect) &&
         counter.rows > kUnchunkedKeyBytesMax / piece.key.size();
}

// The IDs of a stream's pending entries that were trimmed or deleted. Groups are stored after the
// entries, so the value is read twice; that keeps only the pending IDs in memory.
class AbsentPendingIds final : public rdb::Visitor {
 public:
  static std::vector<codec::StreamId> in(const rdb::FileItem& stream) {
    AbsentPendingIds finder;
    finder.read(stream);
    if (!finder.ids_.empty()) {
      finder.read(stream);
    }
    finder.ids_.erase(codec::StreamId());  // no entry can have had it
    return {finder.ids_.begin(), finder.ids_.end()};
  }

 private:
  void read(const rdb::FileItem& stream) {
    base::Reader in(stream.value);
    static_cast<void>(rdb::read_value(stream.form, in, std::numeric_limits<std::size_t>::max(),
                                      *this, stream.dialect));
  }
  void on_item(std::string /*item*/) override {}
  void on_expiry(std::int64_t /*ms*/) override {}
  void on_entry(rdb::StreamEntry entry) override { ids_.erase(entry.id); }
  void on_stream(rdb::StreamState state) override {
    if (std::exchange(has_read_groups_, true)) {
      return;
    }
    for (const rdb::StreamGroup& group : state.groups) {
      for (const rdb::PendingEntry& entry : group.pending) {
        ids_.insert(entry.id);
      }
    }
  }

  std::set<codec::StreamId> ids_;
  bool has_read_groups_ = false;
};

// The requests for one key keep their order.
std::vector<LoadRequest> sorted_by_slot(std::vector<LoadRequest> requests) {
  std::vector<std::pair<std::uint16_t, std::size_t>> order;
  order.reserve(requests.size());
  for (const LoadRequest& request : requests) {
    order.emplace_back(request.slot, order.size());
  }
  std::ranges::sort(order);
  std::vector<LoadRequest> sorted;
  sorted.reserve(requests.size());
  for (const auto& [slot, index] : order) {
    sorted.push_back(std::move(requests[index]));
  }
  return sorted;
}

}  // namespace

// Writes a large value in chunks, with the commands of its type.
class KeyLoader::Pieces final : public rdb::Visitor {
 public:
  Pieces(KeyLoader& loader, const rdb::FileItem& piece, codec::DataType type)
      : loader_(loader),
        piece_(piece),
        type_(type),
        rows_max_(std::max<std::size_t>(
            kChunkKeyBytes / std::max(piece.key.size(), codec::kShortKeyBytes), 1)),
        absent_(type == codec::DataType::stream ? AbsentPendingIds::in(piece)
                                                : std::vector<codec::StreamId>()) {}

  void on_item(std::string item) override {
    if (type_ == codec::DataType::string) {
      // APPEND can build a string that exceeds the limit of an argument.
      const std::string_view value = item;
      const std::size_t first =
          std::min(client::kArgumentBytesMax, rows_max_ * codec::kStringBytesPerRow);
      const std::size_t step = std::min(kAppendedBytes, first);
      push_arguments({"SET", piece_.key, value.substr(0, first)});
      for (std::size_t at = first; at < value.size(); at += step) {
        const std::string_view part = value.substr(at, step);
        if (part.find_first_not_of('\0') == std::string_view::npos) {
          push_arguments({"EVAL", kAppendOnce, "1", piece_.key, std::to_string(at),
                          part.substr(0, 1), std::to_string(at + part.size() - 1)});
        } else {
          push_arguments({"EVAL", kAppendOnce, "1", piece_.key, std::to_string(at), part});
        }
      }
      return;
    }
    // ZADD takes the score first.
    if (type_ == codec::DataType::sorted_set && words_.size() % 2 != 0) {
      words_.insert(words_.end() - 1, fmt::format("{}", codec::decode_score(item)));
    } else {
      bytes_ += item.size();
      words_.push_back(std::move(item));
    }
    const bool is_whole =
        type_ == codec::DataType::list || type_ == codec::DataType::set || words_.size() % 2 == 0;
    if (is_whole && is_full()) {
      flush();
    }
  }

  // One command sets a single expiry time for all of its fields.
  void on_expiry(std::int64_t ms) override {
    const std::int64_t written = ms == 0 ? 0 : loader_.field_expiry(piece_, ms);
    if (written != expiry_ms_) {
      flush();
      expiry_ms_ = written;
    }
  }

  void on_entry(rdb::StreamEntry entry) override {
    while (placed_ < absent_.size() && absent_[placed_] < entry.id) {
      add_placeholder();
    }
    leading_ = leading_.value_or(placed_);
    add_entry(entry);
  }

  void on_stream(rdb::StreamState state) override {
    while (placed_ < absent_.size()) {
      add_placeholder();
    }
    finish();
    set_ids(absent_.empty() ? state.last : std::max(state.last, absent_.back()), state.removed,
            std::max(state.added, items_));
    for (const rdb::StreamGroup& group : state.groups) {
      push({"XGROUP", "CREATE", piece_.key, group.name, codec::text_of(group.last), "ENTRIESREAD",
            std::to_string(group.read)},
           "BUSYGROUP");
      for (const rdb::Consumer& consumer : group.consumers) {
        push({"XGROUP", "CREATECONSUMER", piece_.key, group.name, consumer.name});
      }
      for (const rdb::PendingEntry& entry : group.pending) {
        push({"XCLAIM", piece_.key, group.name, group.consumers[entry.consumer].name, "0",
              codec::text_of(entry.id), "TIME", std::to_string(entry.delivered_ms), "RETRYCOUNT",
              std::to_string(entry.times), "FORCE", "JUSTID"});
      }
    }
    if (!absent_.empty()) {
      remove_placeholders();
      set_ids(state.last, state.removed, state.added);
    }
  }

  void flush() {
    if (words_.empty()) {
      return;
    }
    const std::string before = std::to_string(items_);
    const bool is_stream = type_ == codec::DataType::stream;
    items_ += is_stream ? std::exchange(entries_, 0) : words_.size();
    std::vector<std::string_view> words = {"EVAL", is_stream ? kAddOnce : kPushOnce, "1",
                                           piece_.key, before};
    const std::string deadline = std::to_string(expiry_ms_);
    const std::string fields = std::to_string(words_.size() / 2);
    if (expiry_ms_ != 0) {
      words = {"HSETEX", piece_.key, "PXAT", deadline, "FIELDS", fields};
    } else if (type_ != codec::DataType::list && !is_stream) {
      words = {type_ == codec::DataType::set    ? "SADD"
               : type_ == codec::DataType::hash ? "HSET"
                                                : "ZADD",
               piece_.key};
    }
    words.insert(words.end(), words_.begin(), words_.end());
    push_arguments(words);
    words_.clear();
    bytes_ = 0;
  }

  [[nodiscard]] const base::Status& status() const { return status_; }

 private:
  void add_entry(const rdb::StreamEntry& entry) {
    const std::string id = codec::text_of(entry.id);
    std::vector<std::string_view> words = {"XADD", piece_.key, id};
    words.insert(words.end(), entry.fields.begin(), entry.fields.end());
    std::size_t bytes = 0;
    for (const std::string_view word : words) {
      bytes += word.size();
    }
    if (words.size() > kChunkItems || bytes > kChunkBytes) {  // too large for a script
      finish();
      push_arguments(words, "ERR The ID specified in XADD is equal or smaller");
      items_ +=
          std::ranges::max(words, {}, &std::string_view::size).size() > client::kArgumentBytesMax
              ? 0U
              : 1U;
      finish();
      return;
    }
    words_.push_back(std::to_string(words.size() - 2));
    words_.insert(words_.end(), words.begin() + 2, words.end());
    ++entries_;
    bytes_ += bytes;
    if (is_full()) {
      flush();
    }
  }

  // Only an existing entry can become pending, so an absent one is added until its group has it.
  void add_placeholder() { add_entry({.id = absent_[placed_++], .fields = {"", ""}}); }

  // Those before the first entry are trimmed, because XDEL raises the highest deleted ID.
  void remove_placeholders() {
    const std::size_t leading = leading_.value_or(absent_.size());
    finish();
    for (std::size_t i = leading; i < absent_.size(); ++i) {
      push({"XDEL", piece_.key, codec::text_of(absent_[i])});
    }
    finish();
    for (std::size_t left = leading; left > 0;) {
      left -= std::min({left, kChunkItems, rows_max_});
      push({"XTRIM", piece_.key, "MAXLEN", std::to_string(items_ - absent_.size() + left)});
    }
    finish();
  }

  // One XSETID refuses a last ID below the highest deleted ID.
  void set_ids(codec::StreamId last, codec::StreamId removed, std::uint64_t added) {
    push({"XSETID", piece_.key, codec::text_of(std::max(last, removed)), "ENTRIESADDED",
          std::to_string(added), "MAXDELETEDID", codec::text_of(removed)});
    if (last < removed) {
      push({"XSETID", piece_.key, codec::text_of(last)});
    }
  }

  [[nodiscard]] bool is_full() const {
    return words_.size() >= std::min(kChunkItems, rows_max_) || bytes_ >= kChunkBytes;
  }
  // Waits for all pending requests, so that later requests cannot overtake them.
  void finish() {
    flush();
    if (status_.has_value()) {
      status_ = loader_.finish();
    }
  }
  void push_arguments(const std::vector<std::string_view>& words,
                      std::string_view done_already = {}) {
    if (std::ranges::any_of(words,
                            [](auto word) { return word.size() > client::kArgumentBytesMax; })) {
      loader_.reports_.on_refused(piece_.key, std::string(client::kArgumentTooLong));
      return;
    }
    if (status_.has_value()) {
      LoadRequest request{
          .kind = words.front() == "EVAL" ? LoadRequest::Kind::chunk : LoadRequest::Kind::commands,
          .database = piece_.database,
          .key = piece_.key,
          .bytes = {},
          .done_already = done_already};
      client::append_request(request.bytes, words);
      status_ = loader_.push(std::move(request));
    }
  }
  void push(std::initializer_list<std::string> words, std::string_view done_already = {}) {
    push_arguments(std::vector<std::string_view>(words.begin(), words.end()), done_already);
  }

  KeyLoader& loader_;
  const rdb::FileItem& piece_;
  codec::DataType type_;
  std::size_t rows_max_;                 // of one command
  std::vector<codec::StreamId> absent_;  // pending entries that the stream lacks, sorted
  std::size_t placed_ = 0;               // how many of them have a placeholder
  std::optional<std::size_t> leading_;   // how many of them precede the first entry
  std::vector<std::string> words_;
  std::size_t bytes_ = 0;
  std::uint64_t items_ = 0;     // items sent before the current chunk
  std::uint64_t entries_ = 0;   // stream entries in the current chunk
  std::int64_t expiry_ms_ = 0;  // the expiry time of the current chunk's hash fields
  base::Status status_;
};

KeyLoader::KeyLoader(std::vector<client::RedisServer> servers, KeyOrder order,
                     DeferredExpiries* deferred, LoadConnection::Reports reports)
    : servers_(std::move(servers)),
      order_(order),
      deferred_(deferred),
      reports_(std::move(reports)) {
  OSTRAKA_ASSERT(!servers_.empty(), "a load needs a node");
  while (pipelines_.size() < kConnectionsMin) {
    for (const client::RedisServer& server : servers_) {
      pipelines_.push_back({.connection = LoadConnection(server, reports_)});
    }
  }
}

bool KeyLoader::holds(const rdb::FileItem& piece) const {
  return deferred_ != nullptr && deferred_->databases.takes_commands(piece.database);
}

std::int64_t KeyLoader::field_expiry(const rdb::FileItem& piece, std::int64_t ms) {
  return holds(piece) ? deferred_->defer_field(ms) : ms;
}

std::optional<std::string> KeyLoader::payload_of(const rdb::FileItem& piece) {
  if (piece.value.size() > kUnchunkedBytesMax || repeats_key_too_often(piece)) {
    return std::nullopt;
  }
  std::optional<std::string> payload =
      rdb::has_expiries(piece.form, piece.dialect)
          ? rdb::rewrite_hash_with_expiries(
                piece.form, piece.value, piece.dialect, kUnchunkedBytesMax,
                [&](std::int64_t ms) { return field_expiry(piece, ms); })
          : static_cast<char>(piece.form) + std::string(piece.value);
  if (payload) {
    rdb::append_footer(*payload);
  }
  return payload;
}

base::Status KeyLoader::add(const rdb::FileItem& piece) {
  if (piece.kind == rdb::FileItem::Kind::library) {
    return push(piece, {"FUNCTION", "LOAD", "REPLACE", piece.code});
  }
  const std::int64_t expires_ms = piece.expires_ms.has_value() && holds(piece)
                                      ? deferred_->defer_key(*piece.expires_ms)
                                      : piece.expires_ms.value_or(0);
  if (std::optional<std::string> value = short_string_of(piece)) {
    return push({.kind = LoadRequest::Kind::string,
                 .database = piece.database,
                 .key = piece.key,
                 .bytes = *std::move(value),
                 .expires_ms = expires_ms});
  }
  const std::string expires = std::to_string(expires_ms);
  if (const std::optional<std::string> payload = payload_of(piece)) {
    return push(piece, {"RESTORE", piece.key, expires, *payload, "REPLACE", "ABSTTL"});
  }
  OSTRAKA_TRY(push(piece, {"DEL", piece.key}));
  Pieces pieces(*this, piece,
                rdb::type_of(piece.form, piece.dialect).value_or(codec::DataType::string));
  base::Reader in(piece.value);
  if (!rdb::read_value(piece.form, in, std::numeric_limits<std::size_t>::max(), pieces,
                       piece.dialect)) {
    return base::fail(base::ErrorCode::malformed, "key '" + piece.key + "' is damaged");
  }
  pieces.flush();
  OSTRAKA_TRY(pieces.status());
  return piece.expires_ms.has_value() ? push(piece, {"PEXPIREAT", piece.key, expires})
                                      : base::Status();
}

// SET replaces any siblings left by an earlier attempt, provided that it reads all replicas.
base::Status KeyLoader::add(std::uint64_t database, std::string_view key,
                            const codec::MergedKey& gathered) {
  LoadRequest request{.kind = LoadRequest::Kind::leaderless,
                      .database = database,
                      .key = std::string(key),
                      .bytes = {},
                      .commands = gathered.values.size()};
  const std::string deadline = std::to_string(gathered.expiry_ms);
  for (const std::string& value : gathered.values) {
    std::vector<std::string_view> words{"SET", key, value};
    if (!request.bytes.empty()) {
      words = {"OSTRAKA.PUT", key, value, ""};
    }
    if (gathered.expiry_ms != 0) {
      words.insert(words.end(), {"PXAT", deadline});
    }
    client::append_request(request.bytes, words);
  }
  return push(std::move(request));
}

base::Status KeyLoader::push(const rdb::FileItem& piece,
                             std::initializer_list<std::string_view> words) {
  LoadRequest request{
      .database = piece.database,
      .key = piece.kind == rdb::FileItem::Kind::key ? piece.key : "a function library",
      .bytes = {}};
  client::append_request(request.bytes,
                         std::span<const std::string_view>(words.begin(), words.size()));
  return push(std::move(request));
}

base::Status KeyLoader::push(LoadRequest request) {
  request.slot = order_ == KeyOrder::arbitrary ? codec::slot_of(request.key) : std::uint16_t{0};
  Pipeline& pipeline = pipeline_of(request);
  if (!pipeline.requests.empty() && pipeline.requests.front().database != request.database) {
    OSTRAKA_TRY(send(pipeline));
  }
  pipeline.bytes += request.key.size() + request.bytes.size();
  pipeline.plain_strings += request.is_plain_string() ? 1U : 0U;
  pipeline.requests.push_back(std::move(request));
  const bool is_full = pipeline.bytes >= kBytesMax || pipeline.plain_strings >= kPlainStringsMax ||
                       pipeline.requests.size() - pipeline.plain_strings >= kRequestsMax;
  return is_full ? send(pipeline) : base::Status();
}

KeyLoader::Pipeline& KeyLoader::pipeline_of(const LoadRequest& request) {
  // A leaderless keyspace runs all requests of a pipeline at once, so one connection keeps it busy.
  if (request.kind == LoadRequest::Kind::leaderless) {
    return pipelines_.front();
  }
  // A range of slots has few shards. Sorted keys would all be in one range, so they are hashed.
  const std::size_t count = pipelines_.size();
  return pipelines_[order_ == KeyOrder::arbitrary ? request.slot * count / codec::kSlots
                                                  : base::hash64(request.key) % count];
}

base::Status KeyLoader::send(Pipeline& pipeline) const {
  if (order_ == KeyOrder::arbitrary) {
    pipeline.requests = sorted_by_slot(std::move(pipeline.requests));
  }
  pipeline.plain_strings = 0;
  pipeline.bytes = 0;
  return pipeline.connection.begin(std::exchange(pipeline.requests, {}));
}

base::Status KeyLoader::send_all() {
  for (Pipeline& pipeline : pipelines_) {
    OSTRAKA_TRY(send(pipeline));
  }
  return {};
}

base::Status KeyLoader::finish() {
  OSTRAKA_TRY(send_all());
  for (Pipeline& pipeline : pipelines_) {
    OSTRAKA_TRY(pipeline.connection.finish());
  }
  return {};
}

}  // namespace ostraka::migrate
