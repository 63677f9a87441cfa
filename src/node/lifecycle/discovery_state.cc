#include "node/lifecycle/discovery_state.h"

#include "base/bytes.h"
#include "base/hash.h"

#include <cstdint>
#include <string>

namespace ostraka::node {
namespace {

constexpr std::uint16_t kDiscoveryFormat = 1;

std::string encode_discovery_state(const DiscoveryState& state) {
  std::string contents;
  base::Writer writer(contents);
  writer.u16(kDiscoveryFormat);
  writer.u64(state.own.value());
  writer.u64(state.promised.value());
  writer.u64(base::hash64(contents));
  return contents;
}

}  // namespace

base::Result<std::optional<DiscoveryState>> read_discovery_state(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool exists, files.exists(kDiscoveryFile));
  if (!exists) {
    return std::nullopt;
  }
  constexpr std::uint64_t kFileBytesMax = 4096;
  OSTRAKA_ASSIGN(const std::string contents,
                 port::read_whole_file(files, kDiscoveryFile, kFileBytesMax));
  base::Reader in(contents);
  static_cast<void>(in.u16());  // the comparison below checks the version and the checksum
  const DiscoveryState state{.own = model::Incarnation(in.u64()),
                             .promised = model::Incarnation(in.u64())};
  return contents == encode_discovery_state(state) ? std::optional(state) : std::nullopt;
}

base::Status write_discovery_state(port::FileSystem& files, const DiscoveryState& state) {
  return port::replace_file(files, kDiscoveryFile, encode_discovery_state(state));
}

base::Status remove_discovery_state(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool exists, files.exists(kDiscoveryFile));
  if (!exists) {
    return {};
  }
  OSTRAKA_TRY(files.remove(kDiscoveryFile));
  return files.sync_directory(".");
}

}  // namespace ostraka::node
