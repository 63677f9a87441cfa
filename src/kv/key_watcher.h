// Somebody outside the state who is told which keys apply has changed: for clients that keep copies
// of values, and for those that listen to events of keys.
//
// Told after the results of what was applied, so whoever asks for a key then finds the change. An
// entry that is applied again, because the engine had lost it, is told once. Threads: the shard's
// reactor. Must not call the state machine from within.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

#include <cstdint>
#include <string_view>

namespace ostraka::kv {

// Kinds of events, as Redis' notify-keyspace-events tells them apart. Bits.
enum class EventKind : std::uint16_t {
  generic = 1,      // g
  string = 2,       // $
  list = 4,         // l
  set = 8,          // s
  hash = 16,        // h
  sorted_set = 32,  // z
  expired = 64,     // x
  evicted = 128,    // e: there are none
  stream = 256,     // t
  missed = 512,     // m: a read found no key
  module = 1024,    // d: there are none
  created = 2048,   // n
};

struct KeyChange {
  model::KeyspaceId keyspace;
  base::ByteView key;
  std::int64_t writer = 0;  // whoever said so by codec::OpCode::touch in the same command
};

struct KeyEvent {
  model::KeyspaceId keyspace;
  base::ByteView key;
  EventKind kind = EventKind::generic;
  std::string_view name;  // as Redis calls it
};

class KeyWatcher {
 public:
  KeyWatcher() = default;
  KeyWatcher(const KeyWatcher&) = delete;
  KeyWatcher& operator=(const KeyWatcher&) = delete;
  virtual ~KeyWatcher() = default;

  struct Subscription {
    bool changes = false;
    std::uint16_t events = 0;  // of EventKind
  };
  // Asked before each piece of the log that is applied.
  [[nodiscard]] virtual Subscription subscription(model::ShardId shard) = 0;
  virtual void on_change(model::ShardId shard, const KeyChange& change) = 0;
  virtual void on_event(model::ShardId shard, const KeyEvent& event) = 0;
  // Any key of the shard may be another one now: a flush, a swap, a snapshot, another cut.
  virtual void on_all_changed(model::ShardId shard) = 0;
};

}  // namespace ostraka::kv
