#include "cli/migrate/follow/aof_replay.h"

#include "cli/migrate/follow/live_import.h"
#include "cli/migrate/follow/stream_follower.h"
#include "cli/migrate/load/rejections.h"
#include "cli/terminal/progress.h"
#include "cli/terminal/report.h"
#include "codec/rdb/aof.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <optional>
#include <span>
#include <string_view>

namespace ostraka::migrate {
namespace {

constexpr std::size_t kReplayedAtOnce = std::size_t{1} << 20;
constexpr std::chrono::seconds kReplayTimeout{60};

// The commands of all parts as one stream, without annotations.
class AofCommands final : public CommandSource {
 public:
  explicit AofCommands(std::span<const SourcePart> parts) : parts_(parts) {}

  base::Result<std::size_t> read(std::string& out) override {
    const std::size_t before = out.size();
    while (!parts_.empty() && out.size() - before < kReplayedAtOnce) {
      if (!reader_.has_value()) {
        reader_.emplace(parts_.front().bytes, parts_.front().commands_at);
        // Redis starts each file in database 0.
        client::append_request(out, std::array<std::string_view, 2>{"SELECT", "0"});
      }
      OSTRAKA_ASSIGN(const auto command, reader_->next());
      if (command.has_value()) {
        out += command->bytes;
      } else {
        reader_.reset();
        parts_ = parts_.subspan(1);
      }
    }
    return out.size() - before;
  }

  std::uint64_t left() override {
    std::uint64_t bytes = 0;
    for (const SourcePart& part : parts_) {
      const bool is_open = reader_.has_value() && &part == parts_.data();
      bytes += part.bytes.size() - (is_open ? reader_->offset() : part.commands_at);
    }
    return bytes;
  }

 private:
  std::span<const SourcePart> parts_;  // the unfinished parts
  std::optional<rdb::AofReader> reader_;
};

base::Status replay_to_end(StreamFollower& follower, console::Progress& progress) {
  auto last_success = std::chrono::steady_clock::now();
  while (!follower.is_idle()) {
    if (LiveImport::is_stop_requested()) {
      return base::fail(base::ErrorCode::cancelled, "interrupted");
    }
    OSTRAKA_TRY(follower.step());
    const auto now = std::chrono::steady_clock::now();
    if (!follower.must_retry()) {
      last_success = now;
    } else if (now - last_success >= kReplayTimeout) {
      return base::fail(base::ErrorCode::deadline_exceeded,
                        "the cluster accepted no writes for a minute: " + follower.problem());
    }
    if (progress.is_due()) {
      progress.show(fmt::format("{} commands replayed, {} bytes left{}{}", follower.applied(),
                                follower.behind(), follower.problem().empty() ? "" : ": ",
                                follower.problem()));
    }
  }
  return {};
}

}  // namespace

int replay_commands(const SourceParts& parts, const client::RedisServer& target,
                    const std::set<std::uint64_t>& databases, DeferredExpiries& deferred) {
  console::Progress progress;
  Rejections refusals(progress);
  AofCommands commands(parts);
  StreamFollower follower(target, commands, {.flushed_databases = databases}, deferred, refusals);
  const base::Status status = replay_to_end(follower, progress);
  progress.end();
  fmt::print("replayed: {} commands, refused: {}\n", follower.applied(), refusals.count());
  if (!status.has_value()) {
    console::print_error(status.error().context +
                         "; the import is incomplete: empty the target databases and repeat it");
  }
  return status.has_value() && refusals.count() == 0 ? console::kExitOk : console::kExitFailed;
}

}  // namespace ostraka::migrate
