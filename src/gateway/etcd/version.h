// The etcd release whose behaviour the services follow. Clients choose features by these versions,
// and some accept only dotted integers.
#pragma once

#include <string_view>

namespace ostraka::gateway::etcd_api {

inline constexpr std::string_view kEtcdVersion = "3.6.9";
inline constexpr std::string_view kEtcdClusterVersion = "3.6.0";

}  // namespace ostraka::gateway::etcd_api
