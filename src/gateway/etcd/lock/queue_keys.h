// The keys of a lock or an election. The key with the lowest create revision owns it.
#pragma once

#include "codec/etcd/messages.h"

#include <array>
#include <charconv>
#include <cstdint>
#include <string>

namespace ostraka::gateway::etcd_api {

// "NAME/" and the lease ID in hexadecimal.
[[nodiscard]] inline std::string queue_key(const std::string& name, std::int64_t lease) {
  std::array<char, 20> digits{};
  char* end = std::to_chars(digits.data(), digits.data() + digits.size(), lease, 16).ptr;
  return name + '/' + std::string(digits.data(), end);
}

// Selects the keys under "NAME/", ordered by their create revision.
[[nodiscard]] inline etcd::RangeRequest queue_range(const std::string& name, etcd::SortOrder order,
                                                    std::int64_t limit) {
  static_assert('/' + 1 == '0');
  return {.key = name + '/',
          .range_end = name + '0',
          .limit = limit,
          .sort_order = order,
          .sort_target = etcd::SortTarget::create};
}

}  // namespace ostraka::gateway::etcd_api
