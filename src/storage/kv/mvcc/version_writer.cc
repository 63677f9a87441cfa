#include "storage/kv/mvcc/version_writer.h"

#include "storage/versioned/record.h"

#include <algorithm>

namespace ostraka::kv {

void OldVersionWriter::write_at(codec::Timestamp timestamp, std::uint64_t version) {
  if (timestamp == timestamp_ && version == version_) {
    return;
  }
  if (timestamp_ == 0 && timestamp != 0) {
    unwritten_ = 0;  // earlier writes have no timestamp
    has_changes_ = true;
  }
  is_on_ = timestamp != 0;
  timestamp_ = timestamp;
  count_ = version == version_ ? count_ : 0;
  version_ = version;
  records_.clear();
  elements_.clear();
  new_collection_.clear();
}

void OldVersionWriter::may_change(const Slot& slot) {
  const auto place = records_.lower_bound(slot.key);
  if (place != records_.end() && place->first == slot.key) {
    return;
  }
  std::string encoded;
  if (slot.present) {
    encoded = encode_old_version(base::ByteView());
    versioned::append_record(encoded,
                             {.type = slot.type,
                              .tombstone = false,
                              .version = {.high = slot.version, .low = 0},
                              .expiry_ms = slot.expiry_ms},
                             slot.value);
  }
  records_.emplace_hint(place, slot.key, std::move(encoded));
}

// Not written in may_change(), because a key with a write intent may still get an earlier
// timestamp.
void OldVersionWriter::has_changed(const Slot& slot) {
  const auto found = records_.find(slot.key);
  if (found == records_.end()) {
    return;
  }
  if (const std::optional<std::string> encoded = std::exchange(found->second, std::nullopt)) {
    put(old_version_prefix(OldVersionKind::record, slot.key), *encoded);
  }
}

bool OldVersionWriter::wants_element(base::ByteView row) {
  return (new_collection_.empty() || !row.starts_with(new_collection_)) &&
         elements_.emplace(row).second;
}

void OldVersionWriter::note_element(base::ByteView row, std::optional<base::ByteView> value) {
  put(old_version_prefix(OldVersionKind::element, row), encode_old_version(value));
}

// Readers take the current table from memory, so the engine must have all its old versions.
void OldVersionWriter::note_keyspaces(const std::string& version_prefix, base::ByteView table) {
  put(version_prefix, encode_old_version(table));
  unwritten_ = 0;
}

void OldVersionWriter::put(base::ByteView version_prefix, base::ByteView encoded) {
  batch_->put(kOldVersionFamily, old_version_key(version_prefix, timestamp_, version_, ++count_),
              encoded);
  unwritten_ = std::min(unwritten_, timestamp_);
}

void OldVersionWriter::reset() {
  write_at(0, 0);
  failure_.reset();
  note_written();
  has_changes_ = true;
}

}  // namespace ostraka::kv
