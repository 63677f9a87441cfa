#include "gateway/resp/tracking/tracked_client.h"

namespace ostraka::gateway::resp {

void TrackedReads::note_stale(std::optional<base::ByteView> key) {
  if (!key) {
    stale_.insert(keys_.begin(), keys_.end());
  } else if (keys_.contains(*key)) {
    stale_.emplace(*key);
  }
}

void TrackedReads::append_stale(std::string& out) const {
  codec::RespWriter writer(out, codec::RespProtocol::resp3);
  for (const std::string& key : stale_) {
    write_stale(writer, key);
  }
}

void write_stale(codec::RespWriter& out, std::optional<base::ByteView> key) {
  if (out.is_resp3()) {
    out.push(2);
    out.bulk("invalidate");
  } else {
    out.array(3);
    out.bulk("message");
    out.bulk(kStaleChannel);
  }
  if (key) {
    out.array(1);
    out.bulk(*key);
  } else {
    out.null();
  }
}

}  // namespace ostraka::gateway::resp
