#include "gateway/resp/psync/replica_selection.h"

#include "codec/resp/resp_number.h"

#include <cstddef>
#include <limits>
#include <ranges>

namespace ostraka::gateway::resp {

base::Result<std::vector<SelectionEntry>> parse_replica_selection(std::string_view selection) {
  std::vector<SelectionEntry> selected;
  for (const auto part : std::views::split(selection, ',')) {
    const std::string_view entry(part);
    const std::size_t colon = entry.find(':');
    const bool has_target = colon != std::string_view::npos;
    const std::optional<std::uint64_t> target =
        has_target ? codec::parse_resp_unsigned(entry.substr(colon + 1)) : 0;
    const std::string_view name = entry.substr(0, colon);
    if (name.empty() || !target.has_value() || *target > std::numeric_limits<std::int32_t>::max()) {
      return base::fail(base::ErrorCode::unsupported,
                        "a selection is NAME or NAME:NUMBER, or several of them with commas");
    }
    selected.push_back(
        {.name = name,
         .target = has_target ? std::optional(static_cast<std::uint32_t>(*target)) : std::nullopt});
  }
  return selected;
}

}  // namespace ostraka::gateway::resp
