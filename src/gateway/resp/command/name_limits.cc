#include "gateway/resp/command/name_limits.h"

#include "gateway/resp/command/errors.h"
#include "model/cluster_version.h"

namespace ostraka::gateway::resp {
namespace {

constexpr std::size_t kReleasedNameBytesMax = std::size_t{64} << 10;
constexpr std::size_t kKeyBytesMax = std::size_t{256} << 10;
// Each element of a large collection, and each chunk of a long string, is a row that repeats the
// key. Without this limit, one command with a long key could exhaust the memory of every replica.
constexpr std::size_t kBytesPerRow = 4096;
constexpr std::size_t kRepeatedKeyBytesMax = std::size_t{1} << 30;

bool allows_long_names(const ServerContext& server) {
  return server.info.cluster_version() >= model::kClusterVersionLongNames;
}

}  // namespace

std::string_view long_member_error(const ServerContext& server, base::ByteView name) {
  if (name.size() <= kReleasedNameBytesMax) {
    return {};
  }
  if (!allows_long_names(server)) {
    return text::kNameTooLong;
  }
  return name.size() <= kMemberBytesMax ? std::string_view() : text::kMemberTooLong;
}

std::string key_error(const ServerContext& server, base::ByteView key,
                      std::span<const base::ByteView> args) {
  const std::size_t bytes_max = allows_long_names(server) ? kKeyBytesMax : kReleasedNameBytesMax;
  if (key.size() > bytes_max) {
    return "ERR a key is longer than " + std::to_string(bytes_max) + " bytes";
  }
  std::size_t rows = 0;
  for (const base::ByteView argument : args) {
    rows += 1 + (argument.size() / kBytesPerRow);
  }
  if (rows > kRepeatedKeyBytesMax / key.size()) {
    return "ERR the command is too large for a key of this length; send it in parts";
  }
  return {};
}

}  // namespace ostraka::gateway::resp
