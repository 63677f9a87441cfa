// The texts of the `busy` errors of an admin request that has lost to other directory changes.
//
// Such a request has had no effect. The server ends it before its client times out, and the command
// line sends it again.
#pragma once

#include <string_view>

namespace ostraka::cluster {

inline constexpr std::string_view kDirectoryTooSlow = "the directory is slow or changes too often";
inline constexpr std::string_view kDirectoryQueueFull = "too many changes wait for the directory";

}  // namespace ostraka::cluster
