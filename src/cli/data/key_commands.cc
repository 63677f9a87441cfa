// The subcommands `get`, `put`, `del` and `scan`, which use the Redis protocol of any node.
#include "base/glob.h"
#include "cli/client/redis_client.h"
#include "cli/commands.h"
#include "cli/flags/number_validators.h"
#include "cli/flags/redis_flags.h"
#include "cli/scan/scan_commands.h"
#include "cli/terminal/printable.h"
#include "codec/scan/scan_token.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {

namespace {

// A node answers every command within five seconds.
const base::Duration kLimit = base::Duration::seconds(8);
// The largest staleness bound that READONLY accepts.
constexpr const char* kStaleMilliseconds = "3600000";

// Maps "linearizable", "stale", "bounded:500ms" or "bounded:2s" to a READONLY command. The result
// is empty if no command is needed.
base::Result<std::vector<std::string>> consistency_arguments(const std::string& text) {
  if (text.empty() || text == "linearizable") {
    return std::vector<std::string>{};
  }
  if (text == "stale") {
    return std::vector<std::string>{"READONLY", kStaleMilliseconds};
  }
  std::string_view rest = text;
  if (rest.starts_with("bounded:")) {
    rest.remove_prefix(8);
    std::uint64_t value = 0;
    const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), value);
    const std::string_view unit(end, static_cast<std::size_t>(rest.data() + rest.size() - end));
    if (error == std::errc{} && value <= 3'600'000 && (unit == "ms" || unit == "s")) {
      return std::vector<std::string>{"READONLY",
                                      std::to_string(unit == "s" ? value * 1000 : value)};
    }
  }
  return base::fail(
      base::ErrorCode::invalid_argument,
      "--consistency '" + text +
          "': expected linearizable, stale, or a staleness bound such as bounded:500ms");
}

int code_of_reply(std::string_view error) {
  if (error.starts_with("UNKNOWN")) {
    return kExitUnknown;
  }
  if (error.starts_with("NOLEADER") || error.starts_with("NOQUORUM")) {
    return kExitUnreachable;
  }
  return kExitFailed;
}

class DataCommand : public Command {
 protected:
  void declare_common(CLI::App& app) {
    server_.declare(app);
    app.add_option("--db", database_, "Database or keyspace number (default: 0)")
        ->check(non_negative_number());
  }
  void declare_consistency(CLI::App& app) {
    CLI::Option* consistency =
        app.add_option("--consistency", consistency_,
                       "Read consistency: linearizable (default), stale, or bounded:500ms");
    app.add_flag("--any", any_,
                 "Read the local replica, however stale; requires no leader or quorum")
        ->excludes(consistency);
  }

  // Connects and sets up the session. On failure, prints the error and returns the exit code.
  int open() {
    const auto words =
        any_ ? std::vector<std::string>{"READONLY", "ANY"} : consistency_arguments(consistency_);
    if (!words.has_value()) {
      print_error(words.error().context);
      return kExitUsage;
    }
    int code = server_.load();
    code = code == kExitOk ? server_.connect(client_) : code;
    if (code != kExitOk) {
      return code;
    }
    client_.set_limit(kLimit);
    if (database_ != 0) {
      client::Reply reply;
      const std::string number = std::to_string(database_);
      code = call({"SELECT", number}, false, reply);
      if (code != kExitOk) {
        return code;
      }
    }
    if (!words->empty()) {
      client::Reply reply;
      return call({words->front(), words->back()}, false, reply);
    }
    return kExitOk;
  }

  int call(const std::vector<std::string_view>& words, bool writes, client::Reply& reply) {
    base::Result<client::Reply> answer = client_.call(words);
    if (!answer.has_value()) {
      server_.print_error(answer.error());
      // A server that does not speak the Redis protocol cannot have applied the write.
      const bool unknown = writes && answer.error().code != base::ErrorCode::malformed;
      return unknown ? kExitUnknown : kExitUnreachable;
    }
    if (answer->is_error()) {
      const bool is_absent = answer->text.starts_with("ERR DB index");
      print_error(is_absent ? fmt::format("--db {}: there is no such database; 'ostraka keyspace "
                                          "list' shows the numbers",
                                          database_)
                            : answer->text);
      return code_of_reply(answer->text);
    }
    reply = std::move(*answer);
    return kExitOk;
  }

  // Repeats OSTRAKA.RANGE or OSTRAKA.DELRANGE until its range ends or `has_enough()`. Each reply
  // replaces the word at `bound`, and `take` gets its result and returns an exit code.
  int call_for_range(std::vector<std::string> words, std::size_t bound, bool writes,
                     const std::function<int(const client::Reply&)>& take,
                     const std::function<bool()>& has_enough = {}) {
    for (;;) {
      client::Reply page;
      if (const int code = call({words.begin(), words.end()}, writes, page); code != kExitOk) {
        return code;
      }
      if (page.items.size() != 2) {
        print_error("malformed reply to " + words.front());
        return kExitFailed;
      }
      if (const int code = take(page.items[1]); code != kExitOk ||
                                                page.items[0].kind == client::Reply::Kind::nil ||
                                                (has_enough && has_enough())) {
        return code;
      }
      words[bound] = page.items[0].text;
    }
  }

  client::RedisClient client_;
  RedisFlags server_;
  unsigned database_ = 0;

 private:
  std::string consistency_;
  bool any_ = false;
};

constexpr const char* kCodes =
    "Exit codes: 0 success, 1 failed or key not found, 2 invalid flags,\n"
    "3 no server, leader or quorum, 4 outcome unknown.\n";

class GetCommand final : public DataCommand {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("get", "Read a key");
    app->add_option("KEY", key_, "The key")->required();
    declare_common(*app);
    declare_consistency(*app);
    app->footer(std::string(kCodes) +
                "Examples:\n  ostraka get greeting\n"
                "  ostraka get greeting --endpoint 127.0.0.1:6402 --consistency bounded:500ms\n"
                "  ostraka get greeting --endpoint 127.0.0.1:6402 --any");
    return app;
  }
  int run() override {
    client::Reply reply;
    if (const int code = open(); code != kExitOk) {
      return code;
    }
    if (const int code = call({"GET", key_}, false, reply); code != kExitOk) {
      return code;
    }
    if (reply.kind == client::Reply::Kind::nil) {
      print_error("no such key");
      return kExitFailed;
    }
    fmt::print("{}\n", reply.text);
    return kExitOk;
  }

 private:
  std::string key_;
};

class PutCommand final : public DataCommand {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("put", "Write a key");
    app->add_option("KEY", key_, "The key")->required();
    app->add_option("VALUE", value_, "The value")->required();
    app->add_option("--expire-ms", expire_ms_, "TTL in milliseconds")->check(positive_number());
    declare_common(*app);
    app->footer(std::string(kCodes) +
                "Example: ostraka put greeting hello --endpoint 127.0.0.1:6401");
    return app;
  }
  int run() override {
    if (const int code = open(); code != kExitOk) {
      return code;
    }
    std::vector<std::string_view> words{"SET", key_, value_};
    const std::string expire = std::to_string(expire_ms_);
    if (expire_ms_ > 0) {
      words.insert(words.end(), {"PX", expire});
    }
    client::Reply reply;
    const int code = call(words, true, reply);
    if (code == kExitOk) {
      fmt::print("OK\n");
    }
    return code;
  }

 private:
  std::string key_;
  std::string value_;
  std::uint64_t expire_ms_ = 0;
};

class DelCommand final : public DataCommand {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("del", "Delete keys and print the number deleted");
    CLI::Option* keys = app->add_option("KEYS", keys_, "The keys");
    app->add_option("--prefix", prefix_, "Delete all keys that begin with this text, in batches")
        ->excludes(keys);
    declare_common(*app);
    app->footer(
        "--prefix is not atomic. Unless the exit code is 0, keys may remain: run it again.\n" +
        std::string(kCodes) +
        "Examples:\n  ostraka del greeting farewell\n  ostraka del --prefix session:");
    return app;
  }
  int run() override {
    // An empty prefix, as from an unset shell variable, would delete the whole database.
    if (keys_.empty() && prefix_.empty()) {
      print_error("KEYS is required, or a --prefix that is not empty; see 'ostraka del --help'");
      return kExitUsage;
    }
    if (const int code = open(); code != kExitOk) {
      return code;
    }
    if (keys_.empty()) {
      return delete_prefix();
    }
    std::vector<std::string_view> words{"DEL"};
    words.insert(words.end(), keys_.begin(), keys_.end());
    client::Reply reply;
    const int code = call(words, true, reply);
    if (code == kExitOk) {
      fmt::print("{}\n", reply.integer);
    }
    return code;
  }

 private:
  int delete_prefix() {
    const std::string end = base::prefix_end(prefix_);
    std::int64_t deleted = 0;
    const int code =
        call_for_range({"OSTRAKA.DELRANGE", "[" + prefix_, end.empty() ? "+" : "(" + end}, 1, true,
                       [&deleted](const client::Reply& count) {
                         deleted += count.integer;
                         return kExitOk;
                       });
    if (code == kExitOk) {
      fmt::print("{}\n", deleted);
    } else if (deleted > 0) {
      print_error(fmt::format("stopped after {} deleted keys; others may remain", deleted));
    }
    return code;
  }

  std::vector<std::string> keys_;
  std::string prefix_;
};

class ScanCommand final : public DataCommand {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("scan", "List keys, or plan and read a parallel scan");
    app_ = app;
    app->add_option("PATTERN", pattern_,
                    "Glob pattern (default: *), or a token from --plan to print its part");
    app->add_option("--from", from_, "List the keys in order, from this key on");
    app->add_option("--to", to_, "List the keys in order, up to but excluding this key");
    app->add_flag("--reverse", is_reverse_, "List the keys in descending order");
    app->add_option("--limit", limit_, "Maximum number of keys")->check(positive_number());
    app->add_flag("--values", values_, "Also print each value, separated by a tab");
    app->add_flag("--raw", is_raw_, "Do not escape control characters and invalid UTF-8");
    app->add_option("--plan", parts_, "Print this many tokens, one for each part of a snapshot")
        ->check(CLI::Range(std::int64_t{1}, codec::kScanPartsMax));
    app->add_option("--lease", lease_,
                    "With --plan: how long the tokens are valid (default: 1h; at most 24h)");
    app->add_option("--renew", lease_,
                    "With a token: make all tokens of its scan valid for this long; 0s ends it");
    app->add_option("--wait-timeout", wait_seconds_,
                    "With --plan or a token: seconds to wait for the cluster (default: 60)")
        ->check(non_negative_number());
    declare_common(*app);
    declare_consistency(*app);
    app->footer(
        "With a pattern, lists each matching key once. With a token, prints the keys of that part\n"
        "as JSON lines, with their types, TTLs and values. The parts of a plan together have "
        "every\n"
        "key once, as of one timestamp. A leaderless keyspace has no common timestamp.\n" +
        std::string(kCodes) +
        "Examples:\n  ostraka scan 'user:*' --limit 100\n  ostraka scan --values\n"
        "  ostraka scan --from log:2026-01 --to log:2026-02 --reverse --limit 10\n"
        "  ostraka scan --plan 8 --db 17 > tokens\n"
        "  ostraka scan \"$(head -n 1 tokens)\" > first.jsonl");
    return app;
  }
  int run() override {
    // A pattern such as "ostraka-scan-*" is still a pattern. A damaged token is an error.
    const bool has_token = (pattern_.starts_with(codec::kScanTokenPrefix) &&
                            pattern_.find_first_of("*?[") == std::string::npos) ||
                           codec::is_cut_scan_token(pattern_);
    if (app_->count("--from") + app_->count("--to") > 0 || is_reverse_) {
      return rejects("--from, --to or --reverse",
                     {"PATTERN", "--plan", "--lease", "--renew", "--wait-timeout"})
                 ? kExitUsage
                 : list_range();
    }
    if (parts_ != 0) {
      return rejects("--plan", {"PATTERN", "--renew"}) ? kExitUsage : run_parallel();
    }
    if (has_token) {
      return rejects("a token", {"--lease", "--db"}) ? kExitUsage : run_parallel();
    }
    return rejects("a pattern", {"--lease", "--renew", "--wait-timeout"}) ? kExitUsage : list();
  }

 private:
  // Prints an error if one of the flags was given.
  [[nodiscard]] bool rejects(std::string_view form, const std::vector<std::string>& flags) const {
    const auto given =
        std::ranges::find_if(flags, [this](const auto& flag) { return app_->count(flag) > 0; });
    if (given != flags.end()) {
      print_error(fmt::format("{} cannot be used with {}", *given, form));
    }
    return given != flags.end();
  }

  int run_parallel() {
    if (rejects("a parallel scan", {"--limit", "--values", "--raw", "--consistency", "--any"})) {
      return kExitUsage;
    }
    const bool renews = app_->count("--renew") > 0;
    const auto lease_ms =
        parse_scan_lease(renews ? "--renew" : "--lease", lease_, renews ? 0 : 1000);
    if (!lease_ms.has_value()) {
      print_error(lease_ms.error().context);
      return kExitUsage;
    }
    int code = server_.load();
    code = code == kExitOk ? server_.connect(client_) : code;  // reports a wrong address at once
    if (code != kExitOk) {
      return code;
    }
    const ScanRequest request{.cluster = {.servers = server_.servers(),
                                          .wait_timeout = std::chrono::seconds(wait_seconds_)},
                              .database = database_,
                              .parts = parts_,
                              .lease_ms = *lease_ms};
    if (parts_ != 0) {
      return print_scan_plan(request);
    }
    return renews ? renew_scan(request, pattern_) : print_scan_part(request, pattern_);
  }

  int list() {
    if (const int code = open(); code != kExitOk) {
      return code;
    }
    std::string cursor = "0";
    std::uint64_t printed = 0;
    do {
      client::Reply page;
      const int code = call({"SCAN", cursor, "MATCH", pattern_, "COUNT", "1000"}, false, page);
      if (code != kExitOk) {
        return code;
      }
      if (page.items.size() != 2) {
        print_error("malformed reply to SCAN");
        return kExitFailed;
      }
      cursor = page.items[0].text;
      for (const client::Reply& key : page.items[1].items) {
        if (!seen_.insert(key.text).second) {
          continue;
        }
        if (const int printing = print(key.text); printing != kExitOk) {
          return printing;
        }
        if (++printed == limit_) {
          return kExitOk;
        }
      }
    } while (cursor != "0");
    if (printed == 0 && codec::ends_like_scan_token(pattern_)) {
      print_error(
          fmt::format("no key has this name, which looks like the end of a token: pass the "
                      "whole token, from '{}' on",
                      codec::kScanTokenPrefix));
      return kExitFailed;
    }
    return kExitOk;
  }

  int list_range() {
    if (const int code = open(); code != kExitOk) {
      return code;
    }
    constexpr std::uint64_t kPageKeys = 1000;
    std::uint64_t left = limit_ == 0 ? UINT64_MAX : limit_;
    std::vector<std::string> words{"OSTRAKA.RANGE", "[" + from_,
                                   app_->count("--to") > 0 ? "(" + to_ : "+", "LIMIT",
                                   std::to_string(std::min(left, kPageKeys))};
    if (is_reverse_) {
      words.emplace_back("REV");
    }
    if (values_) {
      words.emplace_back("WITHVALUES");
    }
    const auto print_page = [&](const client::Reply& page) {
      std::string lines;
      for (auto entry = page.items.begin(); entry != page.items.end() && left > 0;
           ++entry, --left) {
        lines += line_of(*entry);
      }
      const base::Status written = write_to_stdout(lines);
      return written.has_value() ? kExitOk : report_scan_error(written.error());
    };
    return call_for_range(std::move(words), is_reverse_ ? 2 : 1, false, print_page,
                          [&left] { return left == 0; });
  }

  // An entry is a key, or a key with its type and value. A key without a value has no tab.
  [[nodiscard]] std::string line_of(const client::Reply& entry) const {
    if (entry.items.size() != 3) {
      return shown(entry.text) + '\n';
    }
    const client::Reply& value = entry.items[2];
    return shown(entry.items[0].text) +
           (value.kind == client::Reply::Kind::nil ? "" : '\t' + shown(value.text)) + '\n';
  }

  [[nodiscard]] std::string shown(const std::string& text) const {
    return is_raw_ ? text : console::printable(text);
  }

  int print(const std::string& key) {
    if (!values_) {
      fmt::print("{}\n", shown(key));
      return kExitOk;
    }
    client::Reply value;
    const int code = call({"GET", key}, false, value);
    if (code == kExitOk && value.kind != client::Reply::Kind::nil) {
      fmt::print("{}\t{}\n", shown(key), shown(value.text));
    }
    return code;
  }

  const CLI::App* app_ = nullptr;
  std::string pattern_ = "*";
  std::string from_;
  std::string to_;
  bool is_reverse_ = false;
  std::size_t parts_ = 0;
  std::string lease_ = "1h";
  std::uint32_t wait_seconds_ = 60;
  std::uint64_t limit_ = 0;
  bool values_ = false;
  bool is_raw_ = false;
  std::set<std::string> seen_;
};

}  // namespace

std::unique_ptr<Command> make_get_command() { return std::make_unique<GetCommand>(); }
std::unique_ptr<Command> make_put_command() { return std::make_unique<PutCommand>(); }
std::unique_ptr<Command> make_del_command() { return std::make_unique<DelCommand>(); }
std::unique_ptr<Command> make_scan_command() { return std::make_unique<ScanCommand>(); }

}  // namespace ostraka::cli
