// Flags of the check_version operation that begins a change of the directory.
// Threads: constants.
#pragma once

#include <cstdint>

namespace ostraka::codec {

// The change lets shards delete data, so a full disk accepts it like a deletion. Otherwise an
// operator could not drop the keyspace, or end the change stream, that has filled the disk. Apply
// ignores the flag.
inline constexpr std::uint32_t kDirectoryFreesSpace = 1;

}  // namespace ostraka::codec
