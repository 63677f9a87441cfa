#include "node/server/backup/directory_check.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdint>

namespace ostraka::server {
namespace {

constexpr base::Duration kDirectoryCheckPause = base::Duration::seconds(10);
constexpr std::size_t kCheckedListingBytesMax = std::size_t{16} << 20;
// A network file system may show a new file a minute late. This is granted to a directory that has
// had an earlier backup.
constexpr base::Duration kDirectoryCacheGrace = base::Duration::seconds(120);

bool lists_point_since(const std::string& output, base::WallTime time) {
  const auto listed =
      nlohmann::json::parse(output.substr(std::min(output.find('{'), output.size())), nullptr,
                            /*allow_exceptions=*/false);
  return listed.is_object() &&
         std::ranges::any_of(
             listed.value("points", nlohmann::json::array()), [time](const nlohmann::json& point) {
               return point.value("time_ms", std::int64_t{0}) >= time.as_milliseconds();
             });
}

}  // namespace

void DirectoryCheck::tick(base::Instant now, std::optional<base::WallTime> last_backup) {
  if (listing_ != nullptr) {
    if (const ChildProcess::State listed = listing_->state(); listed.succeeded.has_value()) {
      conclude(now, listed);
      listing_.reset();
    }
  } else if (last_backup.has_value() && last_backup != found_ && now >= not_before_) {
    sought_ = *last_backup;
    listing_ = backups_.start_listing(kCheckedListingBytesMax);
  }
}

void DirectoryCheck::conclude(base::Instant now, const ChildProcess::State& listed) {
  not_before_ = now + kDirectoryCheckPause;
  if (lists_point_since(listed.output, sought_)) {
    found_ = sought_;
    missing_since_.reset();
    problem_.clear();
    return;
  }
  missing_since_ = missing_since_.value_or(now);
  if (!found_.has_value() || now >= *missing_since_ + kDirectoryCacheGrace) {
    problem_ = fmt::format(
        "{} does not find it in {}, but --backup-dir must be one directory for all nodes", name_,
        backups_.directory());
    if (listed.succeeded != true) {
      constexpr std::size_t kReasonBytesMax = 300;
      problem_ += "; its listing failed: " +
                  listed.output.substr(0, std::min(listed.output.find('\n'), kReasonBytesMax));
    }
  }
}

}  // namespace ostraka::server
