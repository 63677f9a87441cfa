#include "cli/migrate/dump/large_value.h"

#include "cli/client/redis_server.h"
#include "cli/migrate/dump/large_stream.h"
#include "codec/rdb/value.h"
#include "codec/types/field_expiry.h"
#include "codec/types/score.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

namespace ostraka::migrate {
namespace {

using codec::DataType;

constexpr std::uint64_t kPage = 10'000;

std::string write(DataType type, const std::vector<std::string>& items) {
  return items.empty()
             ? std::string()
             : rdb::write_value(type, std::vector<base::ByteView>(items.begin(), items.end()));
}

// Reads a list or a sorted set by index ranges.
base::Result<std::string> read_ordered(client::RedisClient& client, std::string_view key,
                                       bool has_scores) {
  std::vector<std::string> items;
  const std::size_t each = has_scores ? 2 : 1;
  std::uint64_t count = kPage;
  for (std::uint64_t at = 0;; at += count) {
    const std::string first = std::to_string(at);
    OSTRAKA_ASSIGN(
        const client::Reply page, client::request_page(count, [&](std::uint64_t items_max) {
          const std::string last = std::to_string(at + items_max - 1);
          return has_scores
                     ? client::call_checked(client, {"ZRANGE", key, first, last, "WITHSCORES"})
                     : client::call_checked(client, {"LRANGE", key, first, last});
        }));
    for (std::size_t i = 0; i < page.items.size(); ++i) {
      const std::string& text = page.items[i].text;
      if (!has_scores || i % 2 == 0) {
        items.push_back(text);
        continue;
      }
      double score = 0;
      std::from_chars(text.data(), text.data() + text.size(), score);
      items.push_back(codec::encode_score(score));
    }
    if (page.items.size() < count * each) {
      return write(has_scores ? DataType::sorted_set : DataType::list, items);
    }
  }
}

struct Member {
  std::string value;
  std::int64_t expiry_ms = 0;
};
using Members = std::unordered_map<std::string, Member>;

// Adds a page of HSCAN results with the fields' current expiry times. A field that has expired
// meanwhile is omitted, because in the file it would never expire.
base::Status add_fields(client::RedisClient& client, std::string_view key,
                        std::vector<client::Reply>& page, Members& fields) {
  const std::size_t count = page.size() / 2;
  const std::string count_text = std::to_string(count);
  std::vector<std::string_view> words = {"HPEXPIRETIME", key, "FIELDS", count_text};
  for (std::size_t i = 0; i < count; ++i) {
    words.push_back(page[2 * i].text);
  }
  OSTRAKA_ASSIGN(const client::Reply told, client.call(words));
  const bool has_none = told.is_error() && client::is_unknown_command(told.text);
  if (!has_none && told.items.size() != count) {
    return base::fail(base::ErrorCode::invalid_argument, "HPEXPIRETIME: " + told.text);
  }
  for (std::size_t i = 0; i < count; ++i) {
    const std::int64_t ms = has_none ? 0 : told.items[i].integer;
    if (ms != codec::kFieldIsAbsent) {
      fields[std::move(page[2 * i].text)] = {.value = std::move(page[2 * i + 1].text),
                                             .expiry_ms = std::max<std::int64_t>(ms, 0)};
    }
  }
  return {};
}

// Reads a hash or a set. A scan may return an element twice, so elements are deduplicated.
base::Result<std::string> read_unordered(client::RedisClient& client, std::string_view key,
                                         bool has_pairs) {
  Members members;
  std::string cursor = "0";
  std::uint64_t count = kPage;
  do {
    OSTRAKA_ASSIGN(client::Reply page, client::request_page(count, [&](std::uint64_t elements_max) {
                     return client::call_checked(
                         client, {has_pairs ? "HSCAN" : "SSCAN", key, cursor, "COUNT",
                                  std::to_string(elements_max)});
                   }));
    if (page.items.size() != 2) {
      return base::fail(base::ErrorCode::malformed, "malformed reply while scanning a collection");
    }
    cursor = page.items[0].text;
    std::vector<client::Reply>& found = page.items[1].items;
    if (!has_pairs) {
      for (client::Reply& member : found) {
        members.try_emplace(std::move(member.text));
      }
    } else if (!found.empty()) {
      OSTRAKA_TRY(add_fields(client, key, found, members));
    }
  } while (cursor != "0");
  if (members.empty()) {
    return std::string();
  }
  std::vector<base::ByteView> items;
  std::vector<std::int64_t> expiries;
  for (const auto& [name, member] : members) {
    items.push_back(name);
    if (has_pairs) {
      items.push_back(member.value);
      expiries.push_back(member.expiry_ms);
    }
  }
  return has_pairs ? rdb::write_hash(items, expiries) : rdb::write_value(DataType::set, items);
}

}  // namespace

base::Result<std::string> read_large_value(client::RedisClient& client, std::string_view key) {
  OSTRAKA_ASSIGN(const client::Reply type, client::call_checked(client, {"TYPE", key}));
  if (type.text == "none") {
    return std::string();
  }
  if (type.text == "list" || type.text == "zset") {
    return read_ordered(client, key, type.text == "zset");
  }
  if (type.text == "hash" || type.text == "set") {
    return read_unordered(client, key, type.text == "hash");
  }
  return read_large_stream(client, key);
}

}  // namespace ostraka::migrate
