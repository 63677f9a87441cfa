// `ostraka changes`: prints the change stream of a keyspace. A cursor is valid on every node, so
// after a transient error the command continues on the next endpoint, and prints no change twice.
#include "cli/changes/change_lines.h"
#include "cli/changes/initial_keys.h"
#include "cli/changes/upserts.h"
#include "cli/commands.h"
#include "cli/flags/number_validators.h"
#include "cli/flags/redis_flags.h"
#include "cli/scan/scan_commands.h"
#include "codec/resp/resp_number.h"
#include "codec/types/stream.h"

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

// Longer than a blocked read plus the five seconds for which a node waits for shards.
constexpr base::Duration kChangesReplyTimeout = base::Duration::seconds(15);
constexpr std::chrono::milliseconds kChangesRetryPause{100};
constexpr double kInitialWaitSecondsMax = 1e9;  // a longer time would overflow a deadline
constexpr std::uint64_t kTimeMarginMs = 1000;
constexpr std::uint64_t kIdMarginMs = 86'400'000;

std::optional<codec::StreamId> parse_change_id(std::string_view text) {
  const std::size_t dash = text.find('-');
  const auto ms = codec::parse_resp_unsigned(text.substr(0, dash));
  const auto number = dash == std::string_view::npos
                          ? std::optional<std::uint64_t>(0)
                          : codec::parse_resp_unsigned(text.substr(dash + 1));
  return ms && number ? std::optional(codec::StreamId{.ms = *ms, .number = *number}) : std::nullopt;
}

class ChangesCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand("changes", "Print the changes of a keyspace as JSON lines");
    app->add_option("keyspace", keyspace_, "Name of the keyspace, or its database number")
        ->required();
    app->add_option(
        "--from", from_,
        "Start after this ID, or at this Unix time in ms; 0: the oldest retained change (default: "
        "now)");
    CLI::Option* initial =
        app->add_flag("--initial", has_initial_,
                      "First print every key as of one timestamp, then the changes after it");
    app->add_option("--lease", lease_,
                    "How long old versions are retained if the command is killed while it prints "
                    "the keys (default: 10m)")
        ->needs(initial);
    app->add_flag("--until-now", stops_now_,
                  "With --from or --initial: exit after the changes that were made before the "
                  "start");
    app->add_option("--format", format_,
                    "jsonl (default); debezium or debezium-upsert: whole values, for sinks and "
                    "compacted topics; debezium-parts: each change in Debezium's envelope")
        ->check(CLI::IsMember({"jsonl", "debezium", "debezium-upsert", "debezium-parts"}));
    app->add_flag("--keyed", style_.is_keyed,
                  "Begin each line with a message key and a tab, for kcat -K '\\t'");
    app->add_option("--wait-timeout", wait_seconds_,
                    "Seconds for which to retry while the stream is unavailable (default: 60)")
        ->check(non_negative_number());
    redis_.declare(*app);
    app->footer(
        "The keyspace needs a change stream: ostraka keyspace alter KEYSPACE --changes 24h. With "
        "several endpoints, the command continues when a node fails. To resume later, pass the id "
        "of the last processed line to --from. The keys of --initial have no id, and end with "
        "the line initial_end, which has one.\n"
        "Exit codes: 0 --until-now is complete, 1 refused, or the ID is invalid, 2 usage, 3 "
        "unavailable.\n"
        "Examples:\n"
        "  ostraka changes orders\n"
        "  ostraka changes orders --initial\n"
        "  ostraka changes 0 --from 0 --until-now\n"
        "  ostraka changes orders --from 1767225600000-999999999 --format debezium");
    return app;
  }

  int run() override {
    if (const base::Status flags = read_flags(); !flags.has_value()) {
      print_error(flags.error().context);
      return kExitUsage;
    }
    if (const int code = redis_.load(); code != kExitOk) {
      return code;
    }
    // A wrong address is reported at once. Only a connection that has worked is retried.
    if (const int code = redis_.connect(connection_.emplace()); code != kExitOk) {
      return code;
    }
    connection_->set_limit(kChangesReplyTimeout);
    stream_ = "ostraka:changes:" + keyspace_;
    const base::Status status = follow();
    if (status.has_value()) {
      return kExitOk;
    }
    const bool is_unavailable = status.error().code == base::ErrorCode::connection_refused;
    print_error(fmt::format(
        "{}: {}{}", keyspace_, status.error().context,
        is_unavailable && !from_.empty() ? fmt::format("; resume with --from {}", from_) : ""));
    return is_unavailable ? kExitUnreachable : kExitFailed;
  }

 private:
  base::Status read_flags() {
    const auto invalid = [](const char* why) {
      return base::fail(base::ErrorCode::invalid_argument, why);
    };
    if (has_initial_ && !from_.empty()) {
      return invalid(
          "--initial starts a new copy and --from continues one, so give only one of them: --from "
          "if you have processed a line with an id, and otherwise --initial");
    }
    if (stops_now_ && !has_initial_ && from_.empty()) {
      return invalid("--until-now requires --from or --initial");
    }
    if (!from_.empty() && !parse_change_id(from_).has_value()) {
      return invalid("--from: expected an ID such as 1767225600000-2, a Unix time in ms, or 0");
    }
    OSTRAKA_ASSIGN(lease_ms_, parse_scan_lease("--lease", lease_, 1000));
    style_.format = format_ == "jsonl" ? ChangeFormat::jsonl : ChangeFormat::debezium;
    style_.keyspace = keyspace_;
    return {};
  }

  // A stream has the keyspace's name, but a scan needs its database number.
  base::Result<std::uint32_t> database_number() {
    OSTRAKA_ASSIGN(const client::Reply number, call({"OSTRAKA.SCAN", "DATABASE", keyspace_}));
    return static_cast<std::uint32_t>(number.integer);
  }

  // Returns the ID after which the changes continue.
  base::Result<std::string> print_initial(const std::string& now) {
    OSTRAKA_ASSIGN(const std::uint32_t database, database_number());
    const auto wait = std::chrono::ceil<std::chrono::seconds>(
        std::chrono::duration<double>(std::min(wait_seconds_, kInitialWaitSecondsMax)));
    const ScanRequest request{
        .cluster = {.servers = redis_.servers(), .wait_timeout = wait, .first_server = server_},
        .database = database,
        .lease_ms = lease_ms_};
    Upserts* const upserts = upserts_.has_value() ? &*upserts_ : nullptr;
    return print_initial_keys(request, style_, upserts,
                              parse_change_id(now).value_or(codec::StreamId()),
                              [this](const std::string& id) -> base::Status {
                                OSTRAKA_TRY(call({"XREAD", "COUNT", "1", "STREAMS", stream_, id}));
                                return {};
                              });
  }

  // `$` would skip the changes between two requests, so the start is fixed as an ID.
  base::Result<std::string> current_id() {
    OSTRAKA_ASSIGN(const client::Reply info, call({"XINFO", "STREAM", stream_}));
    std::string id;
    bool is_stored = true;
    for (std::size_t i = 0; i + 1 < info.items.size(); i += 2) {
      id = info.items[i].text == "last-generated-id" ? info.items[i + 1].text : id;
      is_stored = info.items[i].text == "length" ? info.items[i + 1].integer >= 0 : is_stored;
    }
    if (is_stored) {
      return base::fail(
          base::ErrorCode::already_exists,
          fmt::format("the key {} in database {} hides the change stream", stream_, database_));
    }
    return id;
  }

  // A start in the future would silently skip all changes until then. Shards may be ahead of the
  // wall clocks, so an ID gets a wide margin here, and the server checks it exactly.
  base::Status check_start(const std::string& now) {
    const codec::StreamId start = parse_change_id(from_).value_or(codec::StreamId());
    const std::uint64_t margin_ms = start.number == 0 ? kTimeMarginMs : kIdMarginMs;
    const auto local = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    std::uint64_t now_ms = std::max(static_cast<std::uint64_t>(local.count()),
                                    parse_change_id(now).value_or(codec::StreamId()).ms);
    if (start.ms <= now_ms + margin_ms) {
      return {};
    }
    // This machine's clock may be behind. The user need not have the permission for TIME.
    if (const auto time = call({"TIME"}); time.has_value() && !time->items.empty()) {
      now_ms = std::max(now_ms, codec::parse_resp_unsigned(time->items[0].text).value_or(0) * 1000);
    }
    if (start.ms <= now_ms + margin_ms) {
      return {};
    }
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("--from {} is in the future: expected an ID, or a Unix time in "
                                  "milliseconds, which is now {}",
                                  from_, now_ms));
  }

  // Selects a database, and returns the current ID. The server first looks there for a stored key
  // with the stream's name, so reading in database 0 would stop whenever that one is unavailable.
  base::Result<std::string> open_stream() {
    const base::Result<std::uint32_t> own = database_number();
    database_ = own.value_or(0);
    base::Result<std::string> id = own.has_value() ? current_id() : std::unexpected(own.error());
    // Upserts read keys, so no other database will do.
    if (id.has_value() || id.error().code == base::ErrorCode::connection_refused ||
        upserts_.has_value()) {
      return id;
    }
    // The user may lack OSTRAKA.SCAN, or a key of the keyspace may hide the stream.
    database_ = 0;
    return current_id();
  }

  base::Status follow() {
    // A stock sink takes the removal of a field for that of its key.
    if (format_ == "debezium" || format_ == "debezium-upsert") {
      upserts_.emplace(style_, has_initial_, std::bind_front(&ChangesCommand::call, this),
                       write_to_stdout);
    }
    OSTRAKA_ASSIGN(const std::string now, open_stream());
    OSTRAKA_TRY(check_start(now));
    if (has_initial_) {
      OSTRAKA_ASSIGN(from_, print_initial(now));
    }
    from_ = from_.empty() ? now : from_;
    const codec::StreamId end =
        stops_now_ ? parse_change_id(now).value_or(codec::StreamId()) : codec::kStreamIdMax;
    for (bool has_ended = false; !has_ended;) {
      OSTRAKA_ASSIGN(const std::vector<client::Reply> entries, read_entries());
      const auto beyond = std::ranges::find_if(entries, [end](const client::Reply& entry) {
        return !entry.items.empty() && parse_change_id(entry.items[0].text) > end;
      });
      has_ended = stops_now_ && (entries.empty() || beyond != entries.end());
      const std::span wanted(entries.begin(), beyond);
      OSTRAKA_TRY(upserts_.has_value() ? upserts_->print_changes(wanted, from_)
                                       : print_changes(wanted));
      from_ = wanted.empty() ? from_ : wanted.back().items[0].text;
    }
    return {};
  }

  [[nodiscard]] base::Status print_changes(std::span<const client::Reply> entries) const {
    std::string lines;
    for (const client::Reply& entry : entries) {
      OSTRAKA_ASSIGN(const std::string line, change_line(entry, style_));
      lines += line;
    }
    return write_to_stdout(lines);
  }

  // After an empty blocked read, the next read does not block. Only that form fails when the stream
  // is held back, for instance on a node that is cut off, and so leads to the next endpoint.
  base::Result<std::vector<client::Reply>> read_entries() {
    std::vector<std::string_view> words{"XREAD", "STREAMS", stream_, from_};
    const bool blocks = !stops_now_ && !std::exchange(has_timed_out_, false);
    if (blocks) {
      words.insert(words.begin() + 1, {"BLOCK", "2000"});
    }
    OSTRAKA_ASSIGN(client::Reply reply, call(words));
    if (reply.items.empty()) {
      has_timed_out_ = blocks;
      return std::vector<client::Reply>();
    }
    if (reply.items.front().items.size() != 2) {
      return base::fail(base::ErrorCode::malformed, "malformed reply to XREAD");
    }
    return std::move(reply.items.front().items.back().items);
  }

  base::Result<client::Reply> call_once(const std::vector<std::string_view>& words) {
    if (!connection_.has_value()) {
      server_ = (server_ + 1) % redis_.servers().size();
      OSTRAKA_ASSIGN(connection_, redis_.servers()[server_].connect(kChangesReplyTimeout));
      selected_ = 0;
    }
    if (selected_ != database_) {
      OSTRAKA_ASSIGN(client::Reply reply, connection_->call({"SELECT", std::to_string(database_)}));
      if (reply.is_error()) {
        return reply;
      }
      selected_ = database_;
    }
    return connection_->call(words);
  }

  base::Result<client::Reply> call(const std::vector<std::string_view>& words) {
    const auto began = std::chrono::steady_clock::now();
    for (std::size_t attempts = 1;; ++attempts) {
      base::Result<client::Reply> reply = call_once(words);
      if (reply.has_value() ? !reply->is_error()
                            : reply.error().code == base::ErrorCode::unauthenticated) {
        return reply;
      }
      if (reply.has_value() && !client::is_retryable(reply->text) &&
          !reply->is_connection_limit()) {
        return base::fail(base::ErrorCode::invalid_argument,
                          reply->text == "ERR no such key"
                              ? "this server is not an Ostraka release that has change streams"
                              : reply->text);
      }
      connection_.reset();
      const std::string problem = reply.has_value() ? reply->text : reply.error().to_string();
      const std::chrono::duration<double> waited = std::chrono::steady_clock::now() - began;
      if (attempts > redis_.servers().size() && waited.count() >= wait_seconds_) {
        return base::fail(base::ErrorCode::connection_refused,
                          fmt::format("unavailable for {:.0f} s: {}", waited.count(), problem));
      }
      if (attempts == 1) {
        print_error(fmt::format("{}: {}; retrying", keyspace_, problem));
      }
      std::this_thread::sleep_for(kChangesRetryPause);
    }
  }

  RedisFlags redis_;
  std::string keyspace_;
  std::string from_;  // then the ID of the last printed change
  std::string format_ = "jsonl";
  std::string lease_ = "10m";
  bool has_initial_ = false;
  bool stops_now_ = false;
  double wait_seconds_ = 60;

  ChangeStyle style_;
  std::int64_t lease_ms_ = 0;
  std::string stream_;
  std::optional<client::RedisClient> connection_;
  std::size_t server_ = 0;
  std::uint32_t database_ = 0;
  std::uint32_t selected_ = 0;  // on the connection
  std::optional<Upserts> upserts_;
  bool has_timed_out_ = false;
};

}  // namespace

std::unique_ptr<Command> make_changes_command() { return std::make_unique<ChangesCommand>(); }

}  // namespace ostraka::cli
