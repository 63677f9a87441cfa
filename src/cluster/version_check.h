// Refuses a request that older members of the cluster could not decode.
#pragma once

#include "base/result.h"
#include "model/cluster_version.h"

#include <string>
#include <string_view>

namespace ostraka::cluster {

// `feature_needs` begins the message, as in "change streams need".
[[nodiscard]] inline std::unexpected<base::Error> version_error(model::ClusterVersion needed,
                                                                std::string_view feature_needs) {
  return base::fail(base::ErrorCode::unsupported,
                    std::string(feature_needs) + " cluster version " +
                        std::to_string(needed.value()) +
                        ": upgrade every node, and see --raise-version-after");
}

[[nodiscard]] inline base::Status require_version(model::ClusterVersion current,
                                                  model::ClusterVersion needed,
                                                  std::string_view feature_needs) {
  return current >= needed ? base::Status() : version_error(needed, feature_needs);
}

}  // namespace ostraka::cluster
