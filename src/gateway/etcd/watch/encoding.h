// Builds WatchResponse messages from events that are already encoded.
//
// A protobuf message is a concatenation of fields in any order, so watchers can share everything
// but their ID. Threads: pure functions.
#pragma once

#include "codec/etcd/messages.h"
#include "gateway/etcd/watch/watcher.h"

#include <cstdint>
#include <string>

namespace ostraka::gateway::etcd_api::watch {

[[nodiscard]] Change change_of(etcd::Event event);

// Both append a field to an encoded WatchResponse.
void append_event(std::string& response, const Change& change, bool with_prev_kv);
void append_watch_id(std::string& response, std::int64_t id);

}  // namespace ostraka::gateway::etcd_api::watch
