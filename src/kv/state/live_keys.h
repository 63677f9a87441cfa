// Keys as operations see them: pending writes over the engine, old generations and expired keys out
// of sight.
//
// Views in a Live stay valid until the next find() or edit(). Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "kv/state/pending.h"
#include "kv/state/shard_state.h"

#include <cstdint>
#include <string>

namespace ostraka::kv {

// A key that is there and has not expired.
struct LiveRecord {
  base::ByteView value;
  std::int64_t expiry_ms = 0;
  std::uint64_t version = 0;
  std::uint8_t type = 0;  // codec::DataType
};

class LiveKeys {
 public:
  explicit LiveKeys(ShardState& state) : state_(state) {}

  // False when the key is absent or expired. Errors: io_error, corruption.
  [[nodiscard]] base::Result<bool> find(model::KeyspaceId keyspace, base::ByteView key,
                                        LiveRecord& live);
  // The slot of a key with what the engine holds; use is_live() before looking into it. Errors as
  // above.
  [[nodiscard]] base::Result<Slot*> edit(model::KeyspaceId keyspace, base::ByteView key) {
    return state_.buffer.old_versions.is_on() ? edit_saving_old_version(keyspace, key)
                                              : slot_of(keyspace, key);
  }
  // The slot of a key that will be written or removed whatever it holds: nothing is read,
  // unless the past is kept.
  [[nodiscard]] Slot& overwrite(model::KeyspaceId keyspace, base::ByteView key);

  [[nodiscard]] bool is_live(const Slot& slot) const {
    return slot.present && !state_.expired(slot.end_ms);
  }
  // The slot's value has been set: makes it a write of this entry. A deadline that has passed
  // removes the key at once; so do those of all fields of a hash.
  void written(Slot& slot, model::LogIndex index, std::int64_t expiry_ms);
  void remove(Slot& slot);
  // A string is about to be written into the slot, whatever it holds.
  void begin_string(Slot& slot) {
    if (slot.type != 0) {
      release(slot);
      slot.type = 0;
    }
  }
  // What the slot holds is going to be replaced or removed: the rows of a spread collection have no
  // key from then on. A slot whose value goes elsewhere is not released.
  void release(const Slot& slot);
  // The stored key that was spoken of last.
  [[nodiscard]] const std::string& selected() const { return key_; }
  [[nodiscard]] std::uint64_t selected_hash() const { return hash_; }

  [[nodiscard]] ShardState& state() { return state_; }

 private:
  // What operations speak of from now on.
  void select(model::KeyspaceId keyspace, base::ByteView key);
  [[nodiscard]] base::Result<Slot*> slot_of(model::KeyspaceId keyspace, base::ByteView key);
  [[nodiscard]] base::Result<Slot*> edit_saving_old_version(model::KeyspaceId keyspace,
                                                            base::ByteView key);
  void note_change(const Slot& before, bool is_there);
  // What the cache or the engine has of the selected key; false when it is absent.
  [[nodiscard]] base::Result<bool> load(CachedRecord& record);

  ShardState& state_;
  std::string key_;  // selected, as stored
  std::uint64_t hash_ = 0;
  std::string record_;
};

}  // namespace ostraka::kv
