#include "cli/backup/backup_retention.h"

#include "cli/backup/backup_report.h"
#include "cli/client/redis_server.h"
#include "cli/commands.h"
#include "codec/time_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

namespace ostraka::cli {

void add_period_option(CLI::App& app, const std::string& name, std::int64_t& ms,
                       const std::string& help) {
  const auto to_milliseconds = [](std::string& text) -> std::string {
    const base::Duration period = codec::parse_span(text).value_or(base::Duration());
    text = std::to_string(period.as_milliseconds());
    return period > base::Duration() ? "" : "expected a duration such as 30m, 12h or 7d";
  };
  app.add_option(name, ms, help)
      ->transform(CLI::Validator(to_milliseconds, ""))
      ->type_name("DURATION");
}

void BackupRetention::declare(CLI::App& app) {
  add_period_option(app, "--keep", period_ms_,
                    "Delete the restore points that are not needed to restore this period, such "
                    "as 7d, before the latest point");
  app.add_option("--keep-last", latest_points_,
                 "Delete the restore points that this many latest points do not need; with "
                 "--keep, a point stays if either flag needs it")
      ->check(CLI::Range(1, 1'000'000));
}

base::Status BackupRetention::delete_expired(port::FileSystem& files, bool is_dry_run) const {
  OSTRAKA_ASSIGN(const backup::Folder folder, backup::read_folder(files));
  const backup::Retention retention{period_ms_, std::max(latest_points_, 1U)};
  OSTRAKA_ASSIGN(const std::uint32_t first,
                 backup::first_kept_point(files, folder, retention, client::now_ms()));
  std::size_t kept = folder.points.size();
  const auto report = [&](std::uint32_t number) {
    kept -= folder.points.count(number);
    const auto point = folder.points.find(number);
    fmt::print("{} {}\n", is_dry_run ? "would delete" : "deleted",
               point != folder.points.end() ? describe_restore_point(point->second)
                                            : fmt::format("the remains of point {}", number));
    std::fflush(stdout);
  };
  if (!is_dry_run) {
    OSTRAKA_TRY(backup::delete_points_before(files, folder, first, client::now_ms(), report));
  }
  OSTRAKA_ASSIGN(const auto spared, backup::spared_points(files, folder, client::now_ms()));
  for (std::uint32_t number = first; number-- > 0;) {
    if (spared.contains(number)) {
      fmt::print("point {} stays: {}\n", number, spared.at(number));
    } else if (is_dry_run && (folder.points.contains(number) || folder.damaged.contains(number))) {
      report(number);
    }
  }
  fmt::print("restore points kept: {}\n", kept);
  return {};
}

int BackupRetention::prune(port::FileSystem& files, bool is_dry_run) const {
  const base::Status pruned = delete_expired(files, is_dry_run);
  if (pruned.has_value()) {
    return kExitOk;
  }
  const base::Error& error = pruned.error();
  print_error(error.code == base::ErrorCode::corruption
                  ? error.context +
                        "; nothing was deleted, because the latest restore point cannot be "
                        "restored: create one with --full first"
                  : error.context + "; old restore points remain until the next pruning");
  return error.code == base::ErrorCode::deadline_exceeded ? kExitUnreachable : kExitFailed;
}

}  // namespace ostraka::cli
