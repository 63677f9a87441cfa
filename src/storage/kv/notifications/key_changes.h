// Collects key changes and keyspace notifications during apply, and delivers them to the KeyWatcher
// in batches. Every write notes its key here; the writing operation determines the event name.
//
// Without a subscriber, the cost is one comparison per write. Not replicated. Threads: the shard's
// reactor.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "model/ids.h"
#include "storage/kv/key_watcher.h"
#include "storage/kv/state/extent.h"
#include "storage/kv/state/keyspaces.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::kv {

class KeyChanges {
 public:
  // The key's state before the write, as far as it is known. `emptied`: a hash whose fields had all
  // expired.
  enum class Before : std::uint8_t { absent, expired, emptied, live };

  // All arguments outlive this object; `watcher` may be null.
  KeyChanges(model::ShardId shard, KeyWatcher* watcher, const Keyspaces& keyspaces,
             const Extent& extent)
      : shard_(shard), watcher_(watcher), keyspaces_(keyspaces), extent_(extent) {}

  // Changes are recorded only between begin() and end(), which excludes dry runs and maintenance.
  void begin();
  void end() { is_on_ = false; }
  bool exchange_on(bool is_on) { return std::exchange(is_on_, is_on); }
  [[nodiscard]] bool is_on() const { return is_on_; }
  // Whether the watcher subscribes to this event class. A blind write may then have to read its
  // key.
  [[nodiscard]] bool wants(EventKind kind) const {
    return (subscription_.events & static_cast<std::uint16_t>(kind)) != 0;
  }

  // Begins a command of the entry with this version.
  void begin_command(std::span<const codec::Operation> operations, std::uint64_t version,
                     bool is_of_script);
  void note(base::ByteView stored_key, Before before, bool is_there);
  // The operation trimmed the stream to which it appended.
  void note_trimmed(bool trimmed) { trimmed_ = trimmed; }
  // The operation removed expired fields, or gave fields an expiry in the past.
  void note_expired_fields() { expired_fields_ = is_on_; }
  void note_elapsed_expiry() { has_elapsed_expiry_ = is_on_; }
  // An event of apply_changes, whose op code names none. `name` is a literal.
  void note_event(EventKind kind, std::string_view name);
  void end_operation(const codec::Operation& operation);
  void note_all() { all_changed_ = all_changed_ || is_on_; }
  // The state was reloaded from the engine. Replayed entries are not reported again, and a snapshot
  // may have changed every key.
  void reload();

  [[nodiscard]] bool has_any() const { return all_changed_ || !notifications_.empty(); }
  void notify();

 private:
  struct Touched {
    std::string stored_key;
    Before before;
    bool is_there;
  };
  struct Notification {
    model::KeyspaceId keyspace;
    std::string key;
    std::int64_t writer = 0;
    EventKind kind = EventKind::generic;
    std::string_view name = {};  // empty for a change without an event
  };

  struct NotedEvent {
    EventKind kind;
    std::string_view name;
  };

  void add_event(model::KeyspaceId keyspace, base::ByteView key, EventKind kind,
                 std::string_view name);
  void emit_events(const codec::Operation& operation);
  void emit_field_events(const codec::Operation& operation);
  void emit_two_key_events(const codec::Operation& operation);
  void emit_noted_events(const Touched& touched);
  void emit_key_event(const codec::Operation& operation, const Touched& touched);
  [[nodiscard]] model::KeyspaceId keyspace_of(const Touched& touched) const;
  [[nodiscard]] base::ByteView key_of(const Touched& touched) const;
  // Null if the operation has not changed the key.
  [[nodiscard]] const Touched* find(model::KeyspaceId keyspace, base::ByteView key) const;

  const model::ShardId shard_;
  KeyWatcher* const watcher_;
  const Keyspaces& keyspaces_;
  const Extent& extent_;
  KeyWatcher::Subscription subscription_;
  bool is_on_ = false;
  bool all_changed_ = false;
  bool trimmed_ = false;
  bool expired_fields_ = false;
  bool has_cleared_ = false;  // the previous operation removed a key for the next to fill
  bool has_elapsed_expiry_ = false;
  bool is_repeated_ = false;  // the command is a replay and was already reported
  std::uint64_t version_ = 0;
  std::uint64_t repeated_until_ = 0;
  std::int64_t writer_ = 0;
  std::vector<Touched> touched_;             // by the current operation, each key once
  std::vector<NotedEvent> noted_events_;     // by the current operation, each name once
  std::vector<Notification> notifications_;  // not yet delivered
};

}  // namespace ostraka::kv
