#include "cli/backup/backup_report.h"

#include "cli/admin/admin_client.h"
#include "cli/commands.h"
#include "cli/terminal/progress.h"
#include "storage/backup/settings.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <map>
#include <set>
#include <span>

namespace ostraka::cli {
namespace {

nlohmann::ordered_json point_as_json(const backup::Folder& folder, const backup::Manifest& point) {
  using Json = nlohmann::ordered_json;
  Json parts = Json::array();
  for (const backup::Part& part : point.parts) {
    const bool is_meta_shard = part.keyspace.id == backup::kMetaShardPart;
    if (is_meta_shard && !point.selected.empty()) {
      continue;
    }
    parts.push_back({{"keyspace", is_meta_shard ? Json() : Json(part.keyspace.name)},
                     {"database", is_meta_shard ? Json() : Json(database_of(part.keyspace))},
                     {"since_ms", part.since / codec::kTimestampsPerMs}});
    if (backup::is_leaderless(part.keyspace)) {
      parts.back()["since_ms"] = nullptr;
      parts.back()["absent"] = part.absent;
    }
  }
  Json omitted = Json::array();
  for (const backup::Omission& omission : point.omitted) {
    omitted.push_back(omission.problem);
  }
  const auto chain = folder.chain(point.number);
  return {{"point", point.number},
          {"time", backup::format_timestamp(point.timestamp)},
          {"time_ms", point.timestamp / codec::kTimestampsPerMs},
          {"stands_on", point.base == 0 ? Json() : Json(point.base)},
          {"bytes", point.bytes()},
          {"parts", std::move(parts)},
          {"omitted", std::move(omitted)},
          {"trouble", chain.has_value() ? Json() : Json(chain.error().context)}};
}

void print_point(const backup::Folder& folder, const backup::Manifest& point) {
  fmt::print("{}\n", describe_restore_point(point));
  print_omissions(point);
  if (const auto chain = folder.chain(point.number); !chain.has_value()) {
    fmt::print("  cannot be restored: {}\n", chain.error().context);
    return;
  }
  for (const backup::Part& part : point.parts) {
    if (part.keyspace.id == backup::kMetaShardPart && !point.selected.empty()) {
      continue;
    }
    if (!part.absent.empty()) {
      fmt::print("  {}\n", backup::partial_read_warning(part));
      continue;
    }
    fmt::print("  {}{}\n", backup::name_of(part.keyspace),
               part.since == point.timestamp
                   ? ""
                   : fmt::format(": --at {} or later", backup::format_timestamp(part.since)));
  }
}

std::set<std::uint32_t> finished_numbers(const backup::Folder& folder) {
  std::set<std::uint32_t> numbers;
  for (const auto& each : folder.points) {
    numbers.insert(each.first);
  }
  for (const auto& each : folder.damaged) {
    numbers.insert(each.first);
  }
  return numbers;
}

void print_begun(const backup::Folder& folder) {
  if (folder.begun.has_value()) {
    fmt::print("point {} is incomplete: 'ostraka backup create' is running, or will resume it\n",
               *folder.begun);
  }
}

std::vector<std::vector<base::Error>> verify_restore_points(
    port::FileSystem& files, std::span<const backup::Manifest> points) {
  std::uint64_t all = 0;
  for (const backup::Manifest& point : points) {
    all += point.bytes();
  }
  console::Progress progress;
  std::uint64_t done = 0;
  std::vector<std::vector<base::Error>> troubles;
  for (const backup::Manifest& point : points) {
    troubles.push_back(backup::verify_files(files, point, [&](std::uint64_t bytes) {
      done += bytes;
      if (progress.is_due()) {
        progress.show(
            fmt::format("{} of {} verified", backup_size_text(done), backup_size_text(all)));
      }
    }));
  }
  return troubles;
}

// `troubles` has the worst problem with the files of each point. Damage outweighs an outage.
base::Status verdict_on(port::FileSystem& files, const backup::Folder& folder, std::uint32_t point,
                        const std::map<std::uint32_t, base::Error>& troubles) {
  OSTRAKA_ASSIGN(const auto chain, folder.chain(point));
  base::Status verdict;
  for (const backup::Manifest& each : chain) {
    const auto trouble = troubles.find(each.number);
    if (trouble != troubles.end() && !backup::is_inaccessible(trouble->second)) {
      verdict = base::fail(base::ErrorCode::corruption,
                           fmt::format("it depends on the files of point {}", each.number));
    } else if (trouble != troubles.end() && verdict.has_value()) {
      verdict = std::unexpected(trouble->second);
    }
  }
  OSTRAKA_TRY(verdict);
  OSTRAKA_TRY(backup::read_settings(files, chain.front()));
  return {};
}

}  // namespace

std::string backup_size_text(std::uint64_t bytes) {
  if (bytes < 1024) {
    return fmt::format("{} bytes", bytes);
  }
  const double kb = static_cast<double>(bytes) / 1024;
  return kb < 1024 ? fmt::format("{:.1f} KB", kb) : fmt::format("{:.1f} MB", kb / 1024);
}

std::string describe_restore_point(const backup::Manifest& point) {
  return fmt::format(
      "point {} at {}: {}, {}", point.number, backup::format_timestamp(point.timestamp),
      point.base == 0 ? "full" : fmt::format("incremental since point {}", point.base),
      backup_size_text(point.bytes()));
}

void warn_of_absent(const backup::Part& part) {
  if (!part.absent.empty()) {
    print_error("warning: " + backup::partial_read_warning(part));
  }
}

void print_omissions(const backup::Manifest& point) {
  for (const backup::Omission& omission : point.omitted) {
    fmt::print("  incomplete: {}\n", omission.problem);
  }
}

int list_backups(const backup::Folder& folder, bool as_json) {
  using Json = nlohmann::ordered_json;
  Json points = Json::array();
  for (const std::uint32_t number : finished_numbers(folder)) {
    const auto point = folder.points.find(number);
    const bool is_read = point != folder.points.end();
    if (as_json) {
      points.push_back(is_read ? point_as_json(folder, point->second)
                               : Json{{"point", number}, {"trouble", folder.damaged.at(number)}});
    } else if (is_read) {
      print_point(folder, point->second);
    } else {
      fmt::print("point {}\n  cannot be restored: {}\n", number, folder.damaged.at(number));
    }
  }
  if (as_json) {
    fmt::print("{}\n", to_body({{"points", std::move(points)},
                                {"unfinished", folder.begun ? Json(*folder.begun) : Json()}}));
    return kExitOk;
  }
  print_begun(folder);
  if (folder.latest() == 0) {
    fmt::print("there is no completed backup\n");
  }
  return kExitOk;
}

base::Status verify_parts(port::FileSystem& files, std::vector<backup::Manifest> chain,
                          const std::set<model::KeyspaceId>& parts) {
  for (backup::Manifest& each : chain) {
    std::erase_if(each.parts, [&](const auto& part) { return !parts.contains(part.keyspace.id); });
    for (backup::Part& part : each.parts) {
      std::erase_if(part.files, [&](const backup::RowsFile& file) {
        return each.number != chain.front().number && !backup::is_inherited(file.kind);
      });
    }
  }
  base::Status accessible;
  std::vector<std::string> damage;
  for (const std::vector<base::Error>& troubles : verify_restore_points(files, chain)) {
    for (const base::Error& trouble : troubles) {
      if (backup::is_inaccessible(trouble)) {
        accessible = std::unexpected(trouble);
      } else {
        damage.push_back(trouble.context);
      }
    }
  }
  return damage.empty()
             ? accessible
             : base::fail(base::ErrorCode::corruption, fmt::to_string(fmt::join(damage, "; ")));
}

int verify_backups(port::FileSystem& files, const backup::Folder& folder, std::uint32_t point) {
  std::set<std::uint32_t> numbers = finished_numbers(folder);
  if (numbers.empty() || (point != 0 && !numbers.contains(point))) {
    print_error(point == 0 ? "the directory has no completed backup"
                           : fmt::format("restore point {} does not exist", point));
    return point == 0 ? kExitFailed : kExitUsage;
  }
  std::vector<backup::Manifest> points;
  if (point != 0) {
    points = folder.chain(point).value_or(points);
    numbers = {point};
  } else {
    for (const auto& each : folder.points) {
      points.push_back(each.second);
    }
  }
  const auto troubles = verify_restore_points(files, points);
  std::map<std::uint32_t, base::Error> worst;
  for (std::size_t i = 0; i < points.size(); ++i) {
    for (const base::Error& trouble : troubles[i]) {
      if (backup::is_inaccessible(trouble)) {
        worst.emplace(points[i].number, trouble);
      } else {
        fmt::print("{}\n", trouble.context);
        worst.insert_or_assign(points[i].number, trouble);
      }
    }
  }
  int code = kExitOk;
  for (const std::uint32_t number : numbers) {
    const base::Status verdict = verdict_on(files, folder, number, worst);
    if (verdict.has_value()) {
      fmt::print("point {} is intact\n", number);
      print_omissions(folder.points.at(number));
    } else if (backup::is_inaccessible(verdict.error())) {
      fmt::print("point {} could not be checked: {}\n", number, verdict.error().context);
      code = code == kExitOk ? kExitUnreachable : code;
    } else {
      fmt::print("point {} is damaged: {}\n", number, verdict.error().context);
      code = kExitFailed;
    }
  }
  print_begun(folder);
  return code;
}

}  // namespace ostraka::cli
