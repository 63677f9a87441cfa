// The seed nodes of `--discover`, and which of them form a new cluster. Design: docs/design/0049.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/membership/members.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cluster {

inline constexpr std::size_t kSeedsMax = 256;

// Parses "[NAME=]HOST:PORT,…" and keeps the order. NAME defaults to the first label of HOST.
// Errors: invalid_argument (the context says which entry and why).
[[nodiscard]] base::Result<std::vector<InitialMember>> parse_seeds(std::string_view text);

// The voters of a new cluster: the first one, three or five seeds, sorted by name.
[[nodiscard]] std::vector<InitialMember> founders_of(const std::vector<InitialMember>& seeds);

// The address of a seed. For another name, NAME.DOMAIN:PORT if every seed has an address of that
// form with the same domain and port, and otherwise empty.
[[nodiscard]] std::string address_among(const std::vector<InitialMember>& seeds,
                                        const std::string& name);

}  // namespace ostraka::cluster
