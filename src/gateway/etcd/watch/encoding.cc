#include "gateway/etcd/watch/encoding.h"

#include "base/bytes.h"

#include <utility>

namespace ostraka::gateway::etcd_api::watch {
namespace {

// A tag is the field number * 8, plus 2 if a length follows.
constexpr std::uint8_t kPrevKvTag = (3 * 8) + 2;   // in Event
constexpr std::uint8_t kWatchIdTag = 2 * 8;        // in WatchResponse
constexpr std::uint8_t kEventsTag = (11 * 8) + 2;  // in WatchResponse

}  // namespace

Change change_of(etcd::Event event) {
  Change change{.revision = event.kv.mod_revision,
                .is_delete = event.type == etcd::EventType::remove};
  if (event.prev_kv.has_value()) {
    base::Writer out(change.prev_kv);
    out.u8(kPrevKvTag);
    out.bytes(etcd::encode(*event.prev_kv));
    event.prev_kv.reset();
  }
  change.event = etcd::encode(event);
  change.key = std::move(event.kv.key);
  return change;
}

void append_event(std::string& response, const Change& change, bool with_prev_kv) {
  const base::ByteView prev_kv = with_prev_kv ? base::ByteView(change.prev_kv) : base::ByteView();
  base::Writer out(response);
  out.u8(kEventsTag);
  out.varint(change.event.size() + prev_kv.size());
  out.raw(change.event);
  out.raw(prev_kv);
}

void append_watch_id(std::string& response, std::int64_t id) {
  base::Writer out(response);
  out.u8(kWatchIdTag);
  out.varint(static_cast<std::uint64_t>(id));
}

}  // namespace ostraka::gateway::etcd_api::watch
