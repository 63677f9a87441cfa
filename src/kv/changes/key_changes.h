// What apply does to keys, for a KeyWatcher: noted where every write of a key passes, named by the
// operation that wrote, told together.
//
// Costs a comparison for each write while nobody wants to know. Not part of the state. Threads: the
// shard's reactor.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "kv/key_watcher.h"
#include "kv/state/extent.h"
#include "kv/state/keyspaces.h"
#include "model/ids.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::kv {

class KeyChanges {
 public:
  // What a key was before it was written, as far as that is known. Emptied: a hash all of whose
  // fields had expired.
  enum class Before : std::uint8_t { absent, expired, emptied, live };

  // All of them outlive it; the watcher may be null.
  KeyChanges(model::ShardId shard, KeyWatcher* watcher, const Keyspaces& keyspaces,
             const Extent& extent)
      : shard_(shard), watcher_(watcher), keyspaces_(keyspaces), extent_(extent) {}

  // Only between these two anything is noted: trials and maintenance concern nobody.
  void begin();
  void end() { is_on_ = false; }
  bool exchange_on(bool is_on) { return std::exchange(is_on_, is_on); }
  [[nodiscard]] bool is_on() const { return is_on_; }
  // Whether a key that is overwritten unseen has to be looked at for its event.
  [[nodiscard]] bool wants(EventKind kind) const {
    return (subscription_.events & static_cast<std::uint16_t>(kind)) != 0;
  }

  // A command in the entry of this version begins.
  void begin_command(std::span<const codec::Operation> operations, std::uint64_t version,
                     bool is_of_script);
  // Of a key as it is stored.
  void note(base::ByteView stored_key, Before before, bool is_there);
  // The operation has removed entries of the stream to which it has added one.
  void note_trimmed(bool trimmed) { trimmed_ = trimmed; }
  // It has removed fields that had expired; or some to which it gave a deadline that has passed.
  void note_expired_fields() { expired_fields_ = is_on_; }
  void note_elapsed_expiry() { has_elapsed_expiry_ = is_on_; }
  void end_operation(const codec::Operation& operation);
  void note_all() { all_changed_ = all_changed_ || is_on_; }
  // The state is what the engine holds: what is applied again is not told again, and a snapshot may
  // have changed everything.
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
    std::string_view name = {};  // none: a change
  };

  void add_event(model::KeyspaceId keyspace, base::ByteView key, EventKind kind,
                 std::string_view name);
  void emit_events(const codec::Operation& operation);
  void emit_field_events(const codec::Operation& operation);
  void emit_two_key_events(const codec::Operation& operation);
  void emit_key_event(const codec::Operation& operation, const Touched& touched);
  [[nodiscard]] model::KeyspaceId keyspace_of(const Touched& touched) const;
  [[nodiscard]] base::ByteView key_of(const Touched& touched) const;
  // Null: the operation has not changed it.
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
  bool has_cleared_ = false;  // the last operation removed a key for the next one to fill
  bool has_elapsed_expiry_ = false;
  bool is_repeated_ = false;  // the command was told before
  std::uint64_t version_ = 0;
  std::uint64_t repeated_until_ = 0;
  std::int64_t writer_ = 0;
  std::vector<Touched> touched_;             // by the operation, each key once
  std::vector<Notification> notifications_;  // not yet
};

}  // namespace ostraka::kv
