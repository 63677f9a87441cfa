// The tag that tells a cluster's change IDs from those of the cluster whose data it has taken over.
//
// It is 0 until the cluster becomes a standby or is restored. Design: docs/design/0055. Threads:
// pure functions.
#pragma once

#include "codec/resp/resp_number.h"
#include "model/directory.h"
#include "routing/changes/change_id.h"

#include <cstdint>
#include <map>
#include <string>

namespace ostraka::changes {

// Its name among the stored parameters. CONFIG does not know it, and no other cluster copies it.
inline constexpr const char* kIdTagParameter = "change-id-tag";

[[nodiscard]] inline std::uint32_t id_tag_in(const std::map<std::string, std::string>& parameters) {
  const auto found = parameters.find(kIdTagParameter);
  const std::uint64_t tag =
      found == parameters.end() ? 0 : codec::parse_resp_unsigned(found->second).value_or(0);
  return tag <= kIdTagMax ? static_cast<std::uint32_t>(tag) : 0;
}

// The new tag is neither 0 nor the old tag. `seed` should differ between clusters.
inline void renew_id_tag(model::SettingsRecord& settings, std::uint64_t seed) {
  const std::uint64_t step = seed % (kIdTagMax - 1);
  settings.parameters[kIdTagParameter] =
      std::to_string(((id_tag_in(settings.parameters) + step) % kIdTagMax) + 1);
}

}  // namespace ostraka::changes
