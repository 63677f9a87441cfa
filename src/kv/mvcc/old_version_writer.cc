#include "kv/mvcc/old_version_writer.h"

#include "versioned/record.h"

#include <algorithm>

namespace ostraka::kv {

void FormerRows::write_at(codec::Moment moment, std::uint64_t version) {
  if (moment == moment_ && version == version_) {
    return;
  }
  if (moment_ == 0 && moment != 0) {
    unwritten_ = 0;  // what was written before has no moment
    has_news_ = true;
  }
  is_on_ = moment != 0;
  moment_ = moment;
  count_ = version == version_ ? count_ : 0;
  version_ = version;
  records_.clear();
  elements_.clear();
  new_collection_.clear();
}

void FormerRows::may_change(const Slot& slot) {
  const auto place = records_.lower_bound(slot.key);
  if (place != records_.end() && place->first == slot.key) {
    return;
  }
  std::string encoded;
  if (slot.present) {
    encoded = encode_former(base::ByteView());
    versioned::append_record(encoded,
                             {.type = slot.type,
                              .tombstone = false,
                              .version = {.high = slot.version, .low = 0},
                              .deadline_ms = slot.deadline_ms},
                             slot.value);
  }
  records_.emplace_hint(place, slot.key, std::move(encoded));
}

// Not at once when it is looked at: a key that is staged may get an earlier moment afterwards.
void FormerRows::has_changed(const Slot& slot) {
  const auto found = records_.find(slot.key);
  if (found == records_.end()) {
    return;
  }
  if (const std::optional<std::string> encoded = std::exchange(found->second, std::nullopt)) {
    put(formers_of(Former::record, slot.key), *encoded);
  }
}

bool FormerRows::wants_element(base::ByteView row) {
  return (new_collection_.empty() || !row.starts_with(new_collection_)) &&
         elements_.emplace(row).second;
}

void FormerRows::note_element(base::ByteView row, std::optional<base::ByteView> value) {
  put(formers_of(Former::element, row), encode_former(value));
}

// Readers take the present table from memory, so the engine must have all former ones.
void FormerRows::note_keyspaces(const std::string& formers, base::ByteView table) {
  put(formers, encode_former(table));
  unwritten_ = 0;
}

void FormerRows::put(base::ByteView formers, base::ByteView encoded) {
  batch_->put(kFormerFamily, former_key(formers, moment_, version_, ++count_), encoded);
  unwritten_ = std::min(unwritten_, moment_);
}

void FormerRows::reset() {
  write_at(0, 0);
  failure_.reset();
  note_written();
  has_news_ = true;
}

}  // namespace ostraka::kv
