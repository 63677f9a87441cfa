// The pub/sub subscriptions of one connection.
#pragma once

#include "base/bytes.h"
#include "codec/peer/pubsub.h"
#include "gateway/resp/pubsub/channels.h"

#include <array>
#include <cstddef>
#include <functional>
#include <set>
#include <string>

namespace ostraka::gateway::resp {

struct Subscriptions {
  using Names = std::set<std::string, std::less<>>;

  [[nodiscard]] Names& of(codec::ChannelKind kind) { return names[static_cast<std::size_t>(kind)]; }
  [[nodiscard]] const Names& of(codec::ChannelKind kind) const {
    return names[static_cast<std::size_t>(kind)];
  }
  [[nodiscard]] bool any() const { return bytes > 0; }
  [[nodiscard]] std::size_t size() const {
    return names[0].size() + names[1].size() + names[2].size();
  }
  // The memory that a subscription takes here and in Channels.
  [[nodiscard]] static std::size_t cost_of(base::ByteView name) {
    constexpr std::size_t kNodes = 192;
    return kNodes + 2 * name.size();
  }

  std::array<Names, codec::kChannelKinds> names;
  std::size_t bytes = 0;
  ChannelListener* listener = nullptr;  // the connection
};

}  // namespace ostraka::gateway::resp
