#include "storage/kv/change_log/whole_value.h"

#include "storage/kv/change_log/collection_changes.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/change_log/string_changes.h"

#include <utility>

namespace ostraka::kv {

base::Status record_whole_value(LiveKeys& keys, model::KeyspaceId keyspace, const Slot& slot) {
  KeyRecorder recorder(keys.state(), slot);
  if (!recorder.is_on()) {
    return {};
  }
  if (slot.type == 0) {
    recorder.record_string({.new_value = slot.value, .expiry_ms = slot.expiry_ms});
    return {};
  }
  bool repeats_key = false;
  const auto emit = [&](const codec::Change& change) {
    keys.state().change_log.append(keyspace, change, std::exchange(repeats_key, true));
  };
  if (slot.type == kChunkedStringType) {
    OSTRAKA_ASSIGN(const StoredString string, StoredString::open(keys.state(), slot));
    OSTRAKA_TRY(describe_string(string, {.key = recorder.key(),
                                         .expiry_ms = slot.expiry_ms,
                                         .range = {0, string.size()},
                                         .emit = emit}));
    return {};
  }
  const CollectionChanges request{.keyspace = keyspace,
                                  .key = recorder.key(),
                                  .type = static_cast<codec::DataType>(slot.type),
                                  .expiry_ms = slot.expiry_ms,
                                  .emit = emit};
  CollectionProgress progress;
  OSTRAKA_ASSIGN(const bool is_complete, describe_collection(keys, request, progress));
  return is_complete ? base::Status()
                     : base::fail(base::ErrorCode::corruption, "rows of a collection are missing");
}

}  // namespace ostraka::kv
