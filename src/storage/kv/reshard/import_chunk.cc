// The target side of a database migration: imports a chunk into a keyspace that is being filled.
#include "storage/kv/apply/operations.h"
#include "storage/kv/reshard/migration_chunks.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/string/chunked_string.h"

#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

bool holds_rows(const Slot& slot) {
  return slot.present && slot.type != 0 && is_row_encoded(slot.value);
}

// The functions return whether the chunk is well formed.
class ChunkImporter {
 public:
  ChunkImporter(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index)
      : keys_(keys), state_(keys.state()), operation_(operation), index_(index) {}

  [[nodiscard]] base::Result<bool> take() {
    base::Reader in(operation_.value);
    const auto kind = static_cast<MigrationChunkKind>(in.u8());
    if (!in.ok()) {
      return false;
    }
    switch (kind) {
      case MigrationChunkKind::absent:
        keys_.remove(keys_.overwrite(operation_.keyspace, operation_.key));
        return true;
      case MigrationChunkKind::record:
      case MigrationChunkKind::anew:
        return take_record(in, kind == MigrationChunkKind::anew);
      case MigrationChunkKind::rows:
        return take_rows(in);
      case MigrationChunkKind::more:
        return take_more(in);
    }
    return false;
  }

 private:
  [[nodiscard]] base::Result<bool> take_record(base::Reader& in, bool is_restart) {
    const std::uint8_t type = in.u8();
    const std::int64_t expiry_ms = in.i64();
    const base::ByteView value = in.rest();
    const bool is_known = type == kChunkedStringType
                              ? ChunkedString::open(state_, {}, value).has_value()
                              : type <= static_cast<std::uint8_t>(codec::DataType::stream);
    if (!in.ok() || !is_known) {
      return false;
    }
    if (type != 0 && is_row_encoded(value)) {
      return take_collection_header({.value = value, .expiry_ms = expiry_ms, .type = type},
                                    is_restart);
    }
    if (type != 0 && !packed::check(value).has_value()) {
      return false;
    }
    Slot& slot = keys_.overwrite(operation_.keyspace, operation_.key);
    keys_.release(slot);
    slot.type = type;
    slot.value.assign(value);
    keys_.written(slot, index_, expiry_ms);
    return true;
  }

  // The collection gets a new identity in this shard and its rows are stored under its current key,
  // so earlier renames leave no trace.
  [[nodiscard]] base::Result<bool> take_collection_header(const LiveRecord& given,
                                                          bool is_restart) {
    base::Result<CollectionHeader> root = decode_collection_header(given.value);
    if (!root.has_value()) {
      return false;
    }
    OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation_.keyspace, operation_.key));
    root->origin_position = base::ByteView(slot->key).substr(versioned::kKeyPrefixBytes);
    if (!is_restart && holds_rows(*slot)) {
      OSTRAKA_ASSIGN(const CollectionHeader own, decode_collection_header(slot->value));
      root->serial = own.serial;
    } else {
      keys_.release(*slot);
      root->serial = state_.next_serial();
      state_.orphans.note_rows();
      std::string rows;
      append_rows_of(rows, slot->key, *root);
      state_.buffer.elements.fence(rows);
    }
    slot->type = given.type;
    encode_collection_header(*root, slot->value);
    keys_.written(*slot, index_, given.expiry_ms);
    return true;
  }

  [[nodiscard]] base::Result<bool> take_rows(base::Reader& in) {
    OSTRAKA_ASSIGN(const Slot* const slot, keys_.edit(operation_.keyspace, operation_.key));
    if (!holds_rows(*slot)) {
      return true;  // the key got this collection later; it will be resent in full
    }
    OSTRAKA_ASSIGN(const CollectionHeader root, decode_collection_header(slot->value));
    std::string row;
    append_rows_of(row, slot->key, root);
    const std::size_t common = row.size();
    while (in.remaining() > 0) {
      const base::ByteView element = in.bytes();
      const bool is_there = in.u8() != 0;
      const base::ByteView value = in.bytes();
      if (!in.ok() || element.empty() || static_cast<Part>(element.front()) < Part::members ||
          static_cast<Part>(element.front()) > Part::beside) {
        return false;
      }
      row.resize(common);
      row.append(element);
      is_there ? state_.buffer.elements.put(row, value) : state_.buffer.elements.remove(row);
    }
    return true;
  }

  [[nodiscard]] base::Result<bool> take_more(base::Reader& in) {
    const std::uint64_t offset = in.varint();
    if (!in.ok() || offset > kValueBytesMax || in.remaining() > kValueBytesMax - offset) {
      return false;
    }
    OSTRAKA_ASSIGN(Slot* const slot, keys_.edit(operation_.keyspace, operation_.key));
    if (slot->present && slot->type == 0 && offset <= slot->value.size()) {
      slot->value.resize(offset);
      slot->value.append(in.rest());
      keys_.written(*slot, index_, slot->expiry_ms);
    }
    return true;
  }

  LiveKeys& keys_;
  ShardState& state_;
  const codec::Operation& operation_;
  const model::LogIndex index_;
};

}  // namespace

base::Status import_chunk(LiveKeys& keys, const codec::Operation& operation, model::LogIndex index,
                          codec::ResultWriter& out) {
  ShardState& state = keys.state();
  const MigrationFence* const fence = state.fences.find(operation.keyspace);
  if (fence == nullptr || fence->state != codec::FenceState::filling ||
      fence->epoch != static_cast<std::uint64_t>(operation.number)) {
    out.nil();
    return {};
  }
  // Import without notifications and at log time zero: nothing may expire, because the source may
  // still remove an expiry.
  const ShardState::Observers observers = state.enter_dry_run();
  const base::WallTime present = std::exchange(state.meta.applied.log_time, base::WallTime());
  const base::Result<bool> is_taken = ChunkImporter(keys, operation, index).take();
  state.meta.applied.log_time = present;
  state.leave_dry_run(observers);
  OSTRAKA_TRY(is_taken);
  *is_taken ? out.ok() : out.failure(codec::Failure::bad_arguments);
  return {};
}

}  // namespace ostraka::kv
