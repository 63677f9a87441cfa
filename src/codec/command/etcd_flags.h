// The flags of etcd_write, whose value is opaque to this module (codec/etcd/command.h).
#pragma once

#include <cstdint>

namespace ostraka::codec {

// The command adds no key, lease or user, so a full disk still accepts it (only_removes()).
inline constexpr std::uint32_t kEtcdOnlyRemoves = 1;

}  // namespace ostraka::codec
