#include "cli/changes/upserts.h"

#include "cli/scan/json_lines.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/changes/change_json.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <map>
#include <optional>
#include <utility>

namespace ostraka::cli {
namespace {

constexpr std::size_t kSinkKeyBytesMax = std::size_t{1} << 30;
constexpr std::size_t kSinkKeyOverheadBytes = 80;
constexpr std::string_view kAbsentType = "none";

// The items of a scan's entry.
constexpr std::size_t kRowKey = 0;
constexpr std::size_t kRowType = 1;
constexpr std::size_t kRowExpiry = 2;
constexpr std::size_t kRowChunk = 3;
constexpr std::size_t kRowHasMore = 4;
constexpr std::size_t kRowValue = 5;
constexpr std::size_t kRowAttributes = 6;

client::Reply text_reply_of(std::string_view text) {
  return {.kind = client::Reply::Kind::text, .text = std::string(text), .items = {}};
}

client::Reply upsert_row(std::string_view key, std::string_view type, client::Reply value = {},
                         std::int64_t expiry_ms = 0) {
  client::Reply row;
  row.items.resize(kRowAttributes + 1);
  row.items[kRowKey] = text_reply_of(key);
  row.items[kRowType] = text_reply_of(type);
  row.items[kRowValue] = std::move(value);
  if (expiry_ms > 0) {
    row.items[kRowExpiry].kind = client::Reply::Kind::integer;
    row.items[kRowExpiry].integer = expiry_ms;
  }
  return row;
}

std::vector<std::string_view> whole_read_of(std::string_view key, std::string_view type) {
  if (type == "list") {
    return {"LRANGE", key, "0", "-1"};
  }
  if (type == "zset") {
    return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
  }
  if (type == "stream") {
    return {"XRANGE", key, "-", "+"};
  }
  return {type == "hash" ? "HGETALL" : (type == "set" ? "SMEMBERS" : "GET"), key};
}

}  // namespace

struct Upserts::Change {
  std::string id;
  std::map<std::string_view, std::string_view> fields = {};

  [[nodiscard]] std::string_view field(std::string_view name) const {
    const auto found = fields.find(name);
    return found == fields.end() ? std::string_view() : found->second;
  }
  // Nothing for a flush or a swap.
  [[nodiscard]] std::optional<std::string_view> key() const {
    return fields.contains("key") ? std::optional(field("key")) : std::nullopt;
  }
};

Upserts::Upserts(ChangeStyle style, bool starts_empty, Call call, Print print)
    : style_(std::move(style)),
      call_(std::move(call)),
      print_(std::move(print)),
      knows_keys_(starts_empty) {}

base::Result<std::string> Upserts::initial_line(const client::Reply& entry, std::int64_t ms) {
  if (entry.items.size() != kRowAttributes + 1) {
    return base::fail(base::ErrorCode::malformed, "malformed entry in the reply to OSTRAKA.SCAN");
  }
  if (entry.items[kRowHasMore].integer != 0) {
    return std::string();
  }
  const std::string& key = entry.items[kRowKey].text;
  OSTRAKA_ASSIGN(client::Reply row, entry.items[kRowChunk].integer == 0 ? entry : read_row(key));
  if (row.items[kRowType].text == kAbsentType) {
    return std::string();
  }
  row.items[kRowAttributes] = {};  // later messages lack the TTLs of fields too
  note_key(key, true);
  return cli::initial_line(row, ms, style_);
}

base::Status Upserts::print_changes(std::span<const client::Reply> entries, std::string cursor) {
  std::vector<Change> changes;
  std::map<std::optional<std::string_view>, std::size_t> last_of_key;
  for (const client::Reply& entry : entries) {
    if (entry.items.size() != 2) {
      return base::fail(base::ErrorCode::malformed, "an entry is not a change");
    }
    Change change{.id = entry.items[0].text};
    const std::vector<client::Reply>& words = entry.items[1].items;
    for (std::size_t i = 0; i + 1 < words.size(); i += 2) {
      change.fields[words[i].text] = words[i + 1].text;
    }
    if (!change.fields.contains("group")) {  // a stream's groups are not part of its value
      last_of_key[change.key()] = changes.size();
      changes.push_back(std::move(change));
    }
  }
  // Skipping is safe for a consumer that resumes, because the key's last change is still to come.
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (last_of_key[changes[i].key()] == i || changes[i].field("op") == "rename") {
      OSTRAKA_TRY(print_change(changes[i], cursor));
    }
    cursor = changes[i].id;
  }
  return {};
}

// Only the last message of a change may have its ID, or resuming there would miss the others.
base::Status Upserts::print_change(const Change& change, const std::string& cursor) {
  if (!change.key().has_value()) {
    return print_all_keys(cursor);
  }
  const std::string_view op = change.field("op");
  const std::string key(change.field("key"));
  if (op == "put") {
    const auto expiry_ms = codec::parse_resp_integer(change.field("expires_at_ms"));
    return print_row(
        upsert_row(key, "string", text_reply_of(change.field("new")), expiry_ms.value_or(0)),
        change.id);
  }
  if (op == "rename") {
    OSTRAKA_TRY(print_current(std::string(change.field("to")), cursor));
  }
  return op == "rename" || op == "remove" ? print_row(upsert_row(key, kAbsentType), change.id)
                                          : print_current(key, change.id);
}

base::Status Upserts::print_all_keys(const std::string& cursor) {
  if (!knows_keys_) {
    return base::fail(base::ErrorCode::unsupported,
                      "the database was flushed or swapped, and this run does not know all keys of "
                      "the sink: empty the sink, and start again with --initial");
  }
  std::set<std::string> gone = std::exchange(keys_, {});
  key_bytes_ = 0;
  std::string position = "0";
  do {
    OSTRAKA_ASSIGN(const client::Reply page, call_({"SCAN", position, "COUNT", "1000"}));
    if (page.items.size() != 2) {
      return base::fail(base::ErrorCode::malformed, "malformed reply to SCAN");
    }
    for (const client::Reply& key : page.items[1].items) {
      gone.erase(key.text);
      OSTRAKA_TRY(print_current(key.text, cursor));
    }
    position = page.items[0].text;
  } while (position != "0");
  for (const std::string& key : gone) {
    OSTRAKA_TRY(print_row(upsert_row(key, kAbsentType), cursor));
  }
  return {};
}

base::Status Upserts::print_current(const std::string& key, const std::string& cursor) {
  OSTRAKA_ASSIGN(const client::Reply row, read_row(key));
  return print_row(row, cursor);
}

base::Status Upserts::print_row(const client::Reply& row, const std::string& cursor) {
  const bool exists = row.items[kRowType].text != kAbsentType;
  note_key(row.items[kRowKey].text, exists);
  nlohmann::ordered_json key;
  gateway::resp::add_change_field("key", row.items[kRowKey].text, key);
  std::string after;
  OSTRAKA_TRY(append_json_line(row, after));
  after.pop_back();  // the line feed
  const std::int64_t ms = codec::parse_resp_integer(cursor.substr(0, cursor.find('-'))).value_or(0);
  const nlohmann::ordered_json source{
      {"connector", "ostraka"}, {"db", style_.keyspace}, {"ts_ms", ms}, {"id", cursor}};
  const std::string prefix = style_.is_keyed ? key.dump() + '\t' : "";
  const std::string tombstone = style_.is_keyed && !exists ? prefix + '\n' : "";
  return print_(fmt::format(R"({}{{"before":{},"after":{},"source":{},"op":"{}","ts_ms":{}}}{}{})",
                            prefix, exists ? "null" : key.dump(), exists ? after : "null",
                            source.dump(), exists ? 'u' : 'd', ms, '\n', tombstone));
}

// If the key is removed between the commands, it counts as absent. Its later changes follow.
base::Result<client::Reply> Upserts::read_row(const std::string& key) {
  OSTRAKA_ASSIGN(const client::Reply type, call_({"TYPE", key}));
  if (type.text == kAbsentType) {
    return upsert_row(key, kAbsentType);
  }
  base::Result<client::Reply> value = call_(whole_read_of(key, type.text));
  if (!value.has_value() && !value.error().context.starts_with("WRONGTYPE")) {
    return base::fail(value.error().code,
                      fmt::format("cannot read the key {:?}: {}", key, value.error().context));
  }
  if (!value.has_value() ||
      (value->kind != client::Reply::Kind::text && value->items.empty() && type.text != "stream")) {
    return upsert_row(key, kAbsentType);
  }
  OSTRAKA_ASSIGN(const client::Reply expiry, call_({"PEXPIRETIME", key}));
  return upsert_row(key, type.text, *std::move(value), expiry.integer);
}

void Upserts::note_key(const std::string& key, bool exists) {
  if (knows_keys_ && exists && keys_.insert(key).second) {
    key_bytes_ += key.size() + kSinkKeyOverheadBytes;
  } else if (!exists && keys_.erase(key) > 0) {
    key_bytes_ -= key.size() + kSinkKeyOverheadBytes;
  }
  if (key_bytes_ > kSinkKeyBytesMax) {
    knows_keys_ = false;
    keys_.clear();
  }
}

}  // namespace ostraka::cli
