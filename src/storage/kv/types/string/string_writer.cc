#include "storage/kv/types/string/string_writer.h"

#include "base/assert.h"
#include "model/cluster_version.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/standby/admission.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

// The strings of the cluster's own keyspaces stay plain, because scans return them with their keys.
bool may_become_chunked(const ShardState& state, const Slot& slot) {
  const model::KeyspaceId keyspace(versioned::get_u32_be(slot.key.data()));
  return state.meta.applied.cluster_version >= model::kClusterVersionChunkedStrings &&
         (is_unsharded_database(keyspace) || model::is_partitioned(keyspace));
}

}  // namespace

void assign_long_string(LiveKeys& keys, Slot& slot, base::ByteView value) {
  keys.begin_string(slot);
  if (!may_become_chunked(keys.state(), slot)) {
    slot.value.assign(value);
    return;
  }
  ChunkedString string = ChunkedString::create(keys.state(), slot);
  string.extend(0, value);
  string.store(slot);
}

base::Status StringWriter::open() {
  if (was_live_ && slot_.type == kChunkedStringType) {
    OSTRAKA_ASSIGN(chunked_, ChunkedString::open(keys_.state(), slot_.key, slot_.value));
    old_size_ = chunked_->size();
  } else if (was_live_) {
    old_size_ = slot_.value.size();
  }
  size_ = old_size_;
  return {};
}

bool StringWriter::reserve(const Needs& needs) {
  size_ = std::max(size_, needs.size);
  converts_ = !chunked_.has_value() && size_ > kEditedPlainBytesMax &&
              may_become_chunked(keys_.state(), slot_);
  if (!converts_ && !chunked_.has_value()) {
    return may_write(keys_.state(), size_);
  }
  // Each write may touch a part of a chunk at both of its ends.
  const std::uint64_t touched = needs.bytes + 2 * kStringChunkBytes * needs.writes;
  return size_ <= kValueBytesMax &&
         may_write(keys_.state(), std::min(size_, touched + (converts_ ? old_size_ : 0)));
}

base::Result<base::ByteView> StringWriter::read(ByteRange range) {
  if (chunked_.has_value()) {
    return read_chunks(*chunked_, range, storage_);
  }
  return StoredString(was_live_ || has_begun_ ? base::ByteView(slot_.value) : base::ByteView())
      .read(range, storage_);
}

void StringWriter::begin() {
  has_begun_ = true;
  const bool is_plain = !converts_ && !chunked_.has_value();
  if (is_plain) {
    plain_edit_.emplace(keys_.state(), slot_, size_);
  } else {
    recorder_ = KeyRecorder(keys_.state(), slot_);
  }
  if (!was_live_) {
    recorder_.put({}, 0);
    keys_.begin_string(slot_);
    slot_.value.clear();
  }
  if (is_plain) {
    slot_.value.resize(size_, '\0');
  } else if (converts_) {
    chunked_ = ChunkedString::create(keys_.state(), slot_);
    chunked_->extend(0, slot_.value);
  }
}

base::Status StringWriter::write(std::uint64_t offset, base::ByteView bytes) {
  OSTRAKA_ASSERT(offset + bytes.size() <= size_, "a write is within the reserved size");
  if (!has_begun_) {
    begin();
  }
  if (chunked_.has_value()) {
    return write_chunks(offset, bytes);
  }
  plain_edit_->will_write(offset, bytes.size());
  slot_.value.replace(offset, bytes.size(), bytes);
  return {};
}

base::Status StringWriter::write_chunks(std::uint64_t offset, base::ByteView bytes) {
  if (recorder_.is_on()) {
    std::string storage;  // `bytes` may point into storage_
    OSTRAKA_ASSIGN(const base::ByteView old,
                   read_chunks(*chunked_, {offset, offset + bytes.size()}, storage));
    if (old != bytes) {
      recorder_.record({.kind = codec::ChangeKind::patch,
                        .offset = offset,
                        .old_value = old,
                        .new_value = bytes});
    }
  }
  return chunked_->write(offset, bytes);
}

base::Status StringWriter::commit(model::LogIndex index) {
  if (!has_begun_ && was_live_ && size_ == old_size_) {
    return {};
  }
  if (!has_begun_) {
    begin();
  }
  if (chunked_.has_value()) {
    if (chunked_->size() < size_) {  // in the change log, the last byte carries the padding
      OSTRAKA_TRY(write_chunks(size_ - 1, base::ByteView("\0", 1)));
    }
    chunked_->store(slot_);
  } else {
    plain_edit_->finish();
  }
  keys_.written(slot_, index, was_live_ ? slot_.expiry_ms : 0);
  return {};
}

}  // namespace ostraka::kv
