#include "gateway/resp/tracking/tracked_client.h"

namespace ostraka::gateway::resp {

void TrackedReads::note_invalidation(std::optional<base::ByteView> key) {
  if (!key) {
    stale_.insert(keys_.begin(), keys_.end());
  } else if (keys_.contains(*key)) {
    stale_.emplace(*key);
  }
}

void TrackedReads::append_invalidations(std::string& out) const {
  codec::RespWriter writer(out, codec::RespProtocol::resp3);
  for (const std::string& key : stale_) {
    write_invalidation(writer, key);
  }
}

void write_invalidation(codec::RespWriter& out, std::optional<base::ByteView> key) {
  if (out.is_resp3()) {
    out.push(2);
    out.bulk("invalidate");
  } else {
    out.array(3);
    out.bulk("message");
    out.bulk(kInvalidationChannel);
  }
  if (key) {
    out.array(1);
    out.bulk(*key);
  } else {
    out.null();
  }
}

}  // namespace ostraka::gateway::resp
