#include "storage/backup/prune.h"

#include "base/assert.h"
#include "storage/backup/format/file_names.h"
#include "storage/backup/pins.h"

#include <algorithm>
#include <set>
#include <string>

namespace ostraka::backup {
namespace {

std::int64_t time_ms_of(const Manifest& point) { return point.timestamp / codec::kTimestampsPerMs; }

// The lowest point that the rules name, whatever it builds on.
std::uint32_t first_retained(const Folder& folder, const Retention& retention,
                             std::int64_t now_ms) {
  // The earlier of two clocks, so that one wrong clock cannot expire everything.
  const std::int64_t cutoff_ms =
      std::min(now_ms, time_ms_of(folder.points.rbegin()->second)) - retention.period_ms;
  std::uint32_t first = folder.latest();
  std::uint32_t newer = 0;
  bool follows_cutoff = false;  // of the next newer point
  for (auto at = folder.points.rbegin(); at != folder.points.rend(); ++at, ++newer) {
    const bool is_in_period = retention.period_ms > 0 && time_ms_of(at->second) > cutoff_ms;
    if (newer < retention.latest_points || is_in_period || follows_cutoff) {
      first = at->first;
    }
    follows_cutoff = is_in_period;
  }
  return first;
}

void spare_chain(const Folder& folder, std::uint32_t point, std::string_view reason,
                 SparedPoints& spared) {
  while ((folder.points.contains(point) || folder.damaged.contains(point)) &&
         spared.emplace(point, reason).second) {
    point = folder.points.contains(point) ? folder.points.at(point).base : point - 1;
  }
}

// Goes on to earlier points while the backup that it finds lacks a file.
void spare_last_backup(port::FileSystem& files, const Folder& folder, model::KeyspaceId keyspace,
                       SparedPoints& spared) {
  for (auto at = folder.points.rbegin(); at != folder.points.rend(); ++at) {
    if (at->second.find(keyspace) == nullptr) {
      continue;
    }
    spare_chain(folder, at->first, "the last backup of an unreadable keyspace needs it", spared);
    const auto chain = folder.chain(at->first);
    if (chain.has_value() && check_file_sizes(files, *chain, keyspace).has_value()) {
      return;
    }
  }
}

// Reading a chain is expensive, so it is read only when a point is about to be deleted.
base::Status verify_before_deletion(port::FileSystem& files, const Folder& folder,
                                    std::uint32_t first_kept, std::int64_t now_ms) {
  OSTRAKA_ASSIGN(const SparedPoints spared, spared_points(files, folder, now_ms));
  if (std::ranges::none_of(folder.points, [&](const auto& each) {
        return each.first < first_kept && !spared.contains(each.first);
      })) {
    return {};
  }
  OSTRAKA_ASSIGN(const std::vector<Manifest> latest, folder.chain(folder.latest()));
  for (const Manifest& point : latest) {
    const std::vector<base::Error> troubles = verify_files(files, point, [](std::uint64_t) {});
    if (!troubles.empty()) {
      const base::Error& first = troubles.front();
      return base::fail(is_inaccessible(first) ? first.code : base::ErrorCode::corruption,
                        first.context);
    }
  }
  return {};
}

base::Status delete_point(port::FileSystem& files, std::uint32_t point) {
  const std::string folder = point_path(point);
  // Without this marker, row files without a manifest would look like a damaged restore point.
  OSTRAKA_TRY(port::replace_file(files, unfinished_path(point), {}));
  OSTRAKA_ASSIGN(const bool has_manifest, files.exists(manifest_path(point)));
  OSTRAKA_TRY(has_manifest ? files.remove(manifest_path(point)) : base::Status());
  OSTRAKA_TRY(files.sync_directory(folder));
  OSTRAKA_ASSIGN(const auto names, files.list(folder));
  for (const std::string& name : names) {
    if (name.ends_with(kRowsSuffix)) {
      OSTRAKA_TRY(files.remove(folder + "/" + name));
    }
  }
  OSTRAKA_TRY(files.sync_directory(folder));
  OSTRAKA_TRY(files.remove_tree(folder));
  return files.sync_directory(".");
}

}  // namespace

base::Result<std::uint32_t> first_kept_point(port::FileSystem& files, const Folder& folder,
                                             const Retention& retention, std::int64_t now_ms) {
  OSTRAKA_ASSERT(retention.latest_points > 0, "the latest point is always kept");
  if (folder.latest() == 0) {
    return 0;
  }
  OSTRAKA_ASSIGN(const std::vector<Manifest> latest, folder.chain(folder.latest()));
  for (const Part& part : latest.front().parts) {
    OSTRAKA_TRY(check_file_sizes(files, latest, part.keyspace.id));
  }
  std::uint32_t first = first_retained(folder, retention, now_ms);
  for (std::uint32_t number = folder.latest(); number >= first && number > 0; --number) {
    if (const auto point = folder.points.find(number); point != folder.points.end()) {
      first = point->second.base == 0 ? first : std::min(first, point->second.base);
    } else if (folder.damaged.contains(number)) {
      first = std::min(first, number - 1);  // its manifest may be repaired, and need that base
    }
  }
  OSTRAKA_TRY(verify_before_deletion(files, folder, first, now_ms));
  return first;
}

base::Result<SparedPoints> spared_points(port::FileSystem& files, const Folder& folder,
                                         std::int64_t now_ms) {
  SparedPoints spared;
  OSTRAKA_ASSIGN(const auto pins, read_pins(files));
  for (const Pin& pin : pins) {
    if (pin.expires_ms > now_ms) {
      spare_chain(folder, pin.point, "an unfinished restore needs it", spared);
    }
  }
  if (!folder.points.empty()) {
    for (const Omission& omission : folder.points.rbegin()->second.omitted) {
      spare_last_backup(files, folder, omission.keyspace, spared);
    }
  }
  for (const std::uint32_t point : folder.inaccessible) {
    spare_chain(folder, point, "a manifest of its chain cannot be read", spared);
  }
  return spared;
}

base::Status delete_points_before(port::FileSystem& files, const Folder& folder,
                                  std::uint32_t first_kept, std::int64_t now_ms,
                                  const std::function<void(std::uint32_t)>& on_deleted) {
  OSTRAKA_ASSIGN(const auto names, files.list("."));
  std::set<std::uint32_t, std::greater<>> expired;
  for (const std::string& name : names) {
    if (const std::uint32_t point = point_named(name); point != 0 && point < first_kept) {
      expired.insert(point);
    }
  }
  SparedPoints spared;  // only grows, because a point that has been passed over needs its base
  for (const std::uint32_t point : expired) {
    if (!spared.contains(point)) {
      OSTRAKA_TRY(files.lock());  // an object store then shows the pins of restores begun since
      OSTRAKA_ASSIGN(SparedPoints now, spared_points(files, folder, now_ms));
      spared.merge(now);
    }
    if (!spared.contains(point)) {
      OSTRAKA_TRY(delete_point(files, point));
      on_deleted(point);
    }
  }
  return remove_pins(files, [now_ms](const Pin& pin) { return pin.expires_ms <= now_ms; });
}

}  // namespace ostraka::backup
