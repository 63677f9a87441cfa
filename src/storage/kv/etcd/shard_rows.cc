#include "storage/kv/etcd/shard_rows.h"

#include "storage/etcd/store.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/state/cursor.h"

namespace ostraka::kv {

ShardRows::ShardRows(LiveKeys& keys, model::LogIndex index)
    : keys_(keys),
      keyspace_(keys.state().meta.extent.bounds()->keyspace),
      index_(index),
      noted_changes_(keys.state().changes.exchange_on(false)) {}

ShardRows::~ShardRows() { keys_.state().changes.exchange_on(noted_changes_); }

base::Result<bool> ShardRows::get(base::ByteView key, std::string& value) {
  LiveRecord live;
  OSTRAKA_ASSIGN(const bool is_present, keys_.find(keyspace_, key, live));
  if (is_present) {
    value.assign(live.value);
  }
  return is_present;
}

// The cursor passes the engine's tombstones instead of stopping at them, because they differ
// between replicas.
base::Status ShardRows::scan(base::ByteView lower, base::ByteView upper, etcd::Direction direction,
                             Visit visit) {
  if (lower >= upper) {
    return {};  // to the cursor, an empty upper bound would mean the end of the keyspace
  }
  Cursor cursor(keys_.state());
  if (direction == etcd::Direction::forward) {
    cursor.seek_forward(keyspace_, lower, upper);
  } else {
    cursor.seek_reverse(keyspace_, lower, upper);
  }
  for (; cursor.valid(); cursor.advance()) {
    LongWork::step();
    if (LongWork::is_stopping()) {
      return LongWork::stopped();
    }
    LiveRecord live;
    OSTRAKA_ASSIGN(const bool is_present, cursor.read(live));
    if (is_present && !visit(cursor.user_key(), live.value)) {
      break;
    }
  }
  return cursor.status();
}

void ShardRows::put(base::ByteView key, base::ByteView value) {
  Slot& slot = keys_.overwrite(keyspace_, key);
  KeyRecorder(keys_.state(), slot).put(value, 0);
  keys_.begin_string(slot);
  slot.value.assign(value);
  slot.is_cold = etcd::is_history_row(key);
  keys_.written(slot, index_, 0);
}

void ShardRows::remove(base::ByteView key) { keys_.remove(keys_.overwrite(keyspace_, key)); }

}  // namespace ostraka::kv
