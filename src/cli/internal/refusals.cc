#include "cli/internal/refusals.h"

#include "cli/commands.h"
#include "cli/internal/printable.h"

#include <fmt/format.h>

namespace ostraka::cli {

void Refusals::add(const std::string& what, const std::string& reason) {
  constexpr std::uint64_t kTold = 10;
  constexpr std::size_t kShownBytes = 100;
  if (++count_ <= kTold) {
    progress_.end();
    complain(fmt::format("'{}{}' was not taken: {}", printable(what.substr(0, kShownBytes)),
                         what.size() > kShownBytes ? "..." : "", reason));
  }
}

void Refusals::warn(std::string_view caveat) {
  if (caveats_.emplace(caveat).second) {
    progress_.end();
    complain(caveat);
  }
}

}  // namespace ostraka::cli
