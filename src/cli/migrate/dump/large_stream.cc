#include "cli/migrate/dump/large_stream.h"

#include "cli/client/redis_server.h"
#include "codec/rdb/stream.h"
#include "codec/resp/resp_number.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::migrate {
namespace {

constexpr std::string_view kPageEntries = "10000";

codec::StreamId id_of(std::string_view text) {
  const std::size_t dash = std::min(text.find('-'), text.size());
  return {.ms = codec::parse_resp_unsigned(text.substr(0, dash)).value_or(0),
          .number =
              codec::parse_resp_unsigned(text.substr(std::min(dash + 1, text.size()))).value_or(0)};
}

// Looks up a name in an array of alternating names and values.
const client::Reply& value_of(const client::Reply& pairs, std::string_view name) {
  static const client::Reply kNothing;
  for (std::size_t i = 0; i + 1 < pairs.items.size(); i += 2) {
    if (pairs.items[i].text == name) {
      return pairs.items[i + 1];
    }
  }
  return kNothing;
}

base::Result<std::vector<rdb::StreamEntry>> read_entries(client::RedisClient& client,
                                                         std::string_view key) {
  std::vector<rdb::StreamEntry> entries;
  std::uint64_t count = 10'000;
  for (std::string from = "-";;) {
    OSTRAKA_ASSIGN(client::Reply page, client::request_page(count, [&](std::uint64_t entries_max) {
                     return client::call_checked(
                         client, {"XRANGE", key, from, "+", "COUNT", std::to_string(entries_max)});
                   }));
    if (page.items.empty()) {
      return entries;
    }
    for (client::Reply& item : page.items) {
      if (item.items.size() != 2) {
        return base::fail(base::ErrorCode::malformed, "malformed stream entry");
      }
      rdb::StreamEntry& entry = entries.emplace_back();
      entry.id = id_of(item.items[0].text);
      for (client::Reply& word : item.items[1].items) {
        entry.fields.push_back(std::move(word.text));
      }
    }
    from = "(" + codec::text_of(entries.back().id);
  }
}

base::Status read_pending(client::RedisClient& client, std::string_view key,
                          rdb::StreamGroup& group) {
  for (std::string from = "-";;) {
    OSTRAKA_ASSIGN(
        const client::Reply page,
        client::call_checked(client, {"XPENDING", key, group.name, from, "+", kPageEntries}));
    if (page.items.empty()) {
      return {};
    }
    for (const client::Reply& item : page.items) {
      if (item.items.size() != 4) {
        return base::fail(base::ErrorCode::malformed, "malformed pending stream entry");
      }
      auto owner = std::ranges::find(group.consumers, item.items[1].text, &rdb::Consumer::name);
      if (owner == group.consumers.end()) {  // the consumer was created meanwhile
        group.consumers.push_back({.name = item.items[1].text, .seen_ms = client::now_ms()});
        owner = group.consumers.end() - 1;
      }
      group.pending.push_back(
          {.id = id_of(item.items[0].text),
           .delivered_ms = client::now_ms() - item.items[2].integer,
           .times = static_cast<std::uint64_t>(item.items[3].integer),
           .consumer = static_cast<std::size_t>(owner - group.consumers.begin())});
    }
    from = "(" + codec::text_of(group.pending.back().id);
  }
}

base::Result<rdb::StreamGroup> read_group(client::RedisClient& client, std::string_view key,
                                          const client::Reply& about) {
  rdb::StreamGroup group;
  group.name = value_of(about, "name").text;
  group.last = id_of(value_of(about, "last-delivered-id").text);
  const client::Reply& read = value_of(about, "entries-read");
  group.read = read.kind == client::Reply::Kind::integer ? read.integer : -1;
  OSTRAKA_ASSIGN(const client::Reply consumers,
                 client::call_checked(client, {"XINFO", "CONSUMERS", key, group.name}));
  for (const client::Reply& consumer : consumers.items) {
    group.consumers.push_back({.name = value_of(consumer, "name").text,
                               .seen_ms = client::now_ms() - value_of(consumer, "idle").integer});
  }
  OSTRAKA_TRY(read_pending(client, key, group));
  return group;
}

}  // namespace

base::Result<std::string> read_large_stream(client::RedisClient& client, std::string_view key) {
  OSTRAKA_ASSIGN(const client::Reply about, client::call_checked(client, {"XINFO", "STREAM", key}));
  OSTRAKA_ASSIGN(const std::vector<rdb::StreamEntry> entries, read_entries(client, key));
  rdb::StreamState state;
  state.last = id_of(value_of(about, "last-generated-id").text);
  if (!entries.empty()) {
    state.last = std::max(state.last, entries.back().id);  // entries may have been added meanwhile
  }
  state.removed = id_of(value_of(about, "max-deleted-entry-id").text);
  state.added = std::max<std::uint64_t>(
      static_cast<std::uint64_t>(value_of(about, "entries-added").integer), entries.size());
  OSTRAKA_ASSIGN(const client::Reply groups,
                 client::call_checked(client, {"XINFO", "GROUPS", key}));
  for (const client::Reply& group : groups.items) {
    OSTRAKA_ASSIGN(rdb::StreamGroup read, read_group(client, key, group));
    state.groups.push_back(std::move(read));
  }
  return rdb::write_stream(entries, state);
}

}  // namespace ostraka::migrate
