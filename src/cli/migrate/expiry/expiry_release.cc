#include "cli/migrate/expiry/expiry_release.h"

#include "cli/terminal/progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <optional>
#include <span>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::migrate {
namespace {

// The script reads and writes atomically, so it preserves an expiry time that a client has set
// meanwhile. ARGV: the start and length of the shifted range, and a field cursor for each key.
// Returns the next cursors and the number of restored times.
constexpr std::string_view kReleaseScript = R"(
local from, span, told, count = tonumber(ARGV[1]), tonumber(ARGV[2]), {}, 0
local function release(command, key, ms, ...)
  if ms > from and ms < from + span then
    redis.call(command, key, string.format('%.0f', ms - from), ...)
    count = count + 1
  end
end
for i, key in ipairs(KEYS) do
  told[i] = '0'
  release('PEXPIREAT', key, redis.call('PEXPIRETIME', key))
  if ARGV[2 + i] ~= '' and redis.call('TYPE', key).ok == 'hash' then
    local page = redis.call('HSCAN', key, ARGV[2 + i], 'COUNT', 100, 'NOVALUES')
    told[i] = page[1]
    for _, field in ipairs(page[2]) do
      local ms = redis.call('HPEXPIRETIME', key, 'FIELDS', 1, field)[1]
      release('HPEXPIREAT', key, ms, 'FIELDS', 1, field)
    end
  end
end
told[#KEYS + 1] = count
return told)";
// A script blocks the other writes of its shard, so keep it short.
constexpr std::size_t kKeysInScriptMax = 50;

struct Pipeline {
  std::string bytes;
  std::size_t count = 0;

  void add(std::span<const std::string_view> words) {
    client::append_request(bytes, words);
    ++count;
  }
  void add(std::initializer_list<std::string_view> words) {
    add(std::span(words.begin(), words.size()));
  }
};

// A client for idempotent requests. It retries a pipeline for up to a minute, until all succeed.
class RetryingClient {
 public:
  RetryingClient(const client::RedisServer& server, std::uint64_t database)
      : server_(server), database_(database) {}

  base::Result<std::vector<client::Reply>> ask_all(const Pipeline& requests) {
    const auto limit = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    for (;;) {
      auto replies = ask_once(requests);
      if (replies.has_value() || replies.error().code == base::ErrorCode::invalid_argument ||
          replies.error().code == base::ErrorCode::unauthenticated ||
          std::chrono::steady_clock::now() >= limit) {
        return replies;
      }
      client_.reset();
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }

  base::Result<client::Reply> ask_one(std::initializer_list<std::string_view> words) {
    Pipeline request;
    request.add(words);
    OSTRAKA_ASSIGN(std::vector<client::Reply> replies, ask_all(request));
    return std::move(replies.front());
  }

 private:
  static base::Result<client::Reply> unless_error(base::Result<client::Reply> reply) {
    if (reply.has_value() && reply->is_error()) {
      return base::fail(client::is_retryable(reply->text) ? base::ErrorCode::busy
                                                          : base::ErrorCode::invalid_argument,
                        reply->text);
    }
    return reply;
  }

  base::Result<std::vector<client::Reply>> ask_once(const Pipeline& requests) {
    if (!client_.has_value()) {
      OSTRAKA_ASSIGN(client_, server_.connect(base::Duration::seconds(10)));
      OSTRAKA_TRY(unless_error(client_->call({"SELECT", std::to_string(database_)})));
    }
    OSTRAKA_TRY(client_->send(requests.bytes));
    std::vector<client::Reply> replies;
    while (replies.size() < requests.count) {
      OSTRAKA_ASSIGN(client::Reply reply, unless_error(client_->receive()));
      replies.push_back(std::move(reply));
    }
    return replies;
  }

  const client::RedisServer& server_;
  std::uint64_t database_;
  std::optional<client::RedisClient> client_;
};

class ReleaseScan {
 public:
  explicit ReleaseScan(bool has_fields) : has_fields_(has_fields) {}

  base::Status scan(RetryingClient& client) {
    std::string cursor = "0";
    do {
      OSTRAKA_ASSIGN(const client::Reply page, client.ask_one({"SCAN", cursor, "COUNT", "500"}));
      if (page.items.size() != 2) {
        return base::fail(base::ErrorCode::malformed, "malformed reply to SCAN");
      }
      cursor = page.items[0].text;
      seen_ += page.items[1].items.size();
      OSTRAKA_ASSIGN(std::vector<Suspect> suspects, find_suspects(client, page.items[1].items));
      do {
        OSTRAKA_ASSIGN(suspects, release(client, suspects));
        if (progress_.is_due()) {
          progress_.show(fmt::format("{} TTLs released, {} keys scanned", released_, seen_));
        }
      } while (!suspects.empty());
    } while (cursor != "0");
    return {};
  }

  [[nodiscard]] std::uint64_t released() const { return released_; }

 private:
  struct Suspect {
    std::string_view key;
    std::string cursor;  // the HSCAN cursor; empty: fields are not scanned
  };

  // Filters with plain reads, which are much cheaper than running the script on every key.
  base::Result<std::vector<Suspect>> find_suspects(RetryingClient& client,
                                                   const std::vector<client::Reply>& keys) const {
    Pipeline requests;
    for (const client::Reply& key : keys) {
      requests.add({"PEXPIRETIME", key.text});
      if (has_fields_) {
        requests.add({"TYPE", key.text});
      }
    }
    OSTRAKA_ASSIGN(const std::vector<client::Reply> replies, client.ask_all(requests));
    std::vector<Suspect> suspects;
    auto reply = replies.begin();
    for (const client::Reply& key : keys) {
      const bool has_held = is_deferred((reply++)->integer);
      const bool is_hash = has_fields_ && (reply++)->text == "hash";
      if (has_held || is_hash) {
        suspects.push_back({.key = key.text, .cursor = is_hash ? "0" : ""});
      }
    }
    return suspects;
  }

  static Pipeline scripts_for(std::span<const Suspect> suspects) {
    const std::string from = std::to_string(kDeferredFromMs);
    const std::string span = std::to_string(kDeferredSpanMs);
    Pipeline requests;
    while (!suspects.empty()) {
      const auto some = suspects.first(std::min(suspects.size(), kKeysInScriptMax));
      suspects = suspects.subspan(some.size());
      const std::string count = std::to_string(some.size());
      std::vector<std::string_view> words = {"EVAL", kReleaseScript, count};
      for (const Suspect& suspect : some) {
        words.push_back(suspect.key);
      }
      words.insert(words.end(), {from, span});
      for (const Suspect& suspect : some) {
        words.emplace_back(suspect.cursor);
      }
      requests.add(words);
    }
    return requests;
  }

  // Returns the hashes that have more fields to scan.
  base::Result<std::vector<Suspect>> release(RetryingClient& client,
                                             const std::vector<Suspect>& suspects) {
    OSTRAKA_ASSIGN(const std::vector<client::Reply> replies, client.ask_all(scripts_for(suspects)));
    std::vector<Suspect> left;
    std::size_t first = 0;
    for (const client::Reply& reply : replies) {
      const std::size_t count = std::min(suspects.size() - first, kKeysInScriptMax);
      if (reply.items.size() != count + 1) {
        return base::fail(base::ErrorCode::malformed, "malformed reply to a script");
      }
      released_ += static_cast<std::uint64_t>(reply.items.back().integer);
      for (std::size_t i = 0; i < count; ++i) {
        if (reply.items[i].text != "0") {
          left.push_back({.key = suspects[first + i].key, .cursor = reply.items[i].text});
        }
      }
      first += count;
    }
    return left;
  }

  bool has_fields_;
  console::Progress progress_;
  std::uint64_t seen_ = 0;
  std::uint64_t released_ = 0;
};

}  // namespace

std::string release_command(const TargetDatabases& databases) {
  return fmt::format("'ostraka import --finish{}'",
                     databases.only ? fmt::format(" --db {}", *databases.only) : "");
}

std::string how_to_release(const TargetDatabases& databases) {
  return "key expiry is deferred until the import ends; if the import was interrupted, run " +
         release_command(databases);
}

std::string progress_text(std::string_view place, const TargetDatabases& databases) {
  return fmt::format("{} ({})", place, how_to_release(databases));
}

base::Status announce_deferral(const client::RedisServer& target,
                               const TargetDatabases& databases) {
  OSTRAKA_TRY(RetryingClient(target, databases.marker_database())
                  .ask_one({"SET", kProgressKey, progress_text("loading", databases)}));
  return {};
}

base::Result<std::uint64_t> release_expiries(const client::RedisServer& target,
                                             DeferredExpiries deferred) {
  ReleaseScan scan(deferred.of_fields);
  const std::uint64_t marker_database = deferred.databases.marker_database();
  for (std::uint64_t database = marker_database;
       (deferred.of_keys || deferred.of_fields) && deferred.databases.takes_commands(database);
       ++database) {
    RetryingClient client(target, database);
    OSTRAKA_TRY(scan.scan(client));
  }
  OSTRAKA_TRY(RetryingClient(target, marker_database).ask_one({"DEL", kProgressKey}));
  return scan.released();
}

}  // namespace ostraka::migrate
