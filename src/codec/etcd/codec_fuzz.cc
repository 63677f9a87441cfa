// Arbitrary bytes as a command, as a reply, and as the protobuf and the JSON of several messages.
#include "base/assert.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/command.h"
#include "codec/etcd/json.h"
#include "codec/etcd/messages.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ostraka::etcd {
namespace {

template <typename T>
void check_message(const base::Result<T>& message) {
  if (!message.has_value()) {
    return;
  }
  // The encoding may be shorter than the input, and then has a smaller memory budget.
  const std::string bytes = encode(*message);
  const base::Result<T> again = decode<T>(bytes);
  OSTRAKA_ASSERT(again.has_value() ? encode(*again) == bytes
                                   : again.error().code == base::ErrorCode::too_large,
                 "protobuf survives a round trip");
  const std::string json = to_json(*message);
  const base::Result<T> parsed = from_json<T>(json);
  OSTRAKA_ASSERT(parsed.has_value() ? to_json(*parsed) == json
                                    : parsed.error().code == base::ErrorCode::too_large,
                 "JSON survives a round trip");
}

template <typename... T>
void check_messages(base::ByteView bytes) {
  (check_message(decode<T>(bytes)), ...);
  (check_message(from_json<T>(bytes)), ...);
}

}  // namespace
}  // namespace ostraka::etcd

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ostraka::etcd;
  const std::string bytes(data, data + size);
  check_messages<TxnRequest, TxnResponse, WatchRequest, WatchResponse, HashKVResponse,
                 MemberListResponse, AuthUserAddRequest>(bytes);
  if (const auto command = decode_command(bytes); command.has_value()) {
    OSTRAKA_ASSERT(bytes.ends_with(command->request), "the request is the rest of the command");
  }
  if (const auto reply = decode_shard_results(bytes); reply.has_value()) {
    OSTRAKA_ASSERT(bytes.ends_with(encode_reply(*reply)), "a reply survives a round trip");
  }
  return 0;
}
