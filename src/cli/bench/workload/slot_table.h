// The endpoint of each hash slot of a Redis Cluster, learned from MOVED replies. It does no I/O.
// Threads: one.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::bench::internal {

class SlotTable {
 public:
  explicit SlotTable(std::vector<std::string> endpoints);

  [[nodiscard]] std::uint32_t endpoint_of(base::ByteView key) const;
  // Learns from an error reply, and returns the endpoint that it redirects to. Returns nullopt for
  // any other error, and for an address that is not among the endpoints.
  [[nodiscard]] std::optional<std::uint32_t> follow(base::ByteView error);

 private:
  struct Owner {
    std::uint32_t endpoint = 0;
    bool is_known = false;  // otherwise a guess
  };

  std::vector<std::string> endpoints_;
  std::vector<Owner> owners_;
};

}  // namespace ostraka::bench::internal
