#include "cli/migrate/load/rejections.h"

#include "cli/terminal/printable.h"
#include "cli/terminal/report.h"

#include <fmt/format.h>

namespace ostraka::migrate {

void Rejections::add(const std::string& what, const std::string& reason) {
  constexpr std::uint64_t kReportedMax = 10;
  constexpr std::size_t kShownBytes = 100;
  if (++count_ <= kReportedMax) {
    progress_.end();
    console::print_error(fmt::format("'{}{}' was rejected: {}",
                                     console::printable(what.substr(0, kShownBytes)),
                                     what.size() > kShownBytes ? "..." : "", reason));
  }
}

void Rejections::warn(std::string_view caveat) {
  if (caveats_.emplace(caveat).second) {
    progress_.end();
    console::print_error(caveat);
  }
}

}  // namespace ostraka::migrate
