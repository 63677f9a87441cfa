#include "storage/kv/state/cursor.h"

#include "base/assert.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/types/string/string_form.h"
#include "storage/versioned/record.h"

#include <algorithm>
#include <utility>

namespace ostraka::kv {
namespace {

// Whether the scan reaches `a` after `b`.
struct Later {
  bool forward;
  bool operator()(const Slot* a, const Slot* b) const {
    return forward ? a->key > b->key : a->key < b->key;
  }
};

}  // namespace

void Cursor::seek_forward(model::KeyspaceId keyspace, base::ByteView lower, base::ByteView upper,
                          TombstoneRuns gaps) {
  forward_ = true;
  seek(keyspace, lower, upper, gaps);
  engine_->seek_first();
  settle();
}

void Cursor::seek_reverse(model::KeyspaceId keyspace, base::ByteView lower, base::ByteView upper,
                          TombstoneRuns gaps) {
  forward_ = false;
  seek(keyspace, lower, upper, gaps);
  engine_->seek_last();
  settle();
}

void Cursor::seek(model::KeyspaceId keyspace, base::ByteView from, base::ByteView to,
                  TombstoneRuns gaps) {
  const versioned::KeyPrefix prefix = state_.prefix(keyspace);
  const auto [lower, upper] = state_.meta.extent.clamp(from, to);
  port::FamilyRange range{.family = port::Family::data,
                          .lower = {},
                          .upper = {},
                          .yields_at_tombstones = gaps == TombstoneRuns::shown};
  versioned::append_key(range.lower, prefix, lower);
  if (upper.empty()) {
    versioned::append_prefix_end(range.upper, prefix);
  } else {
    versioned::append_key(range.upper, prefix, upper);
  }
  Pending::visible({&state_.buffer.pending, &state_.buffer.leaving, &state_.buffer.below_dry_run},
                   range.lower, range.upper, slots_);
  std::ranges::make_heap(slots_, Later{forward_});
  if (state_.buffer.is_engine_cleared()) {
    range.upper = range.lower;
  }
  engine_ = state_.engine.iterate(range);
}

const Slot* Cursor::pending_slot() const { return slots_.empty() ? nullptr : slots_.front(); }

void Cursor::step_pending() {
  std::ranges::pop_heap(slots_, Later{forward_});
  slots_.pop_back();
}

void Cursor::step_engine() { forward_ ? engine_->next() : engine_->prev(); }

// Selects the source of the next key, skipping keys that a buffered write deletes.
void Cursor::settle() {
  for (;;) {
    const Slot* slot = pending_slot();
    if (slot == nullptr) {
      source_ = engine_->valid() ? Source::engine : Source::none;
      return;
    }
    const int order = engine_->valid() ? engine_->key().compare(slot->key) : (forward_ ? 1 : -1);
    if (order != 0 && (order < 0) == forward_) {
      source_ = Source::engine;
      return;
    }
    source_ = order == 0 ? Source::both : Source::pending;
    if (slot->present) {
      return;
    }
    if (order == 0) {
      step_engine();
    }
    step_pending();
  }
}

void Cursor::advance() {
  OSTRAKA_ASSERT(valid(), "moved an invalid cursor");
  if (source_ == Source::engine || source_ == Source::both) {
    step_engine();
  }
  if (source_ == Source::pending || source_ == Source::both) {
    step_pending();
  }
  settle();
}

void Cursor::skip_to(model::KeyspaceId keyspace, base::ByteView position) {
  OSTRAKA_ASSERT(forward_, "only a forward cursor skips");
  std::string target;
  versioned::append_key(target, state_.prefix(keyspace), position);
  while (pending_slot() != nullptr && pending_slot()->key < target) {
    step_pending();
  }
  if (engine_->valid() && engine_->key() < target) {
    engine_->seek(target);
  }
  settle();
}

base::ByteView Cursor::position() const {
  const base::ByteView stored =
      source_ == Source::engine ? engine_->key() : base::ByteView(pending_slot()->key);
  return stored.substr(versioned::kKeyPrefixBytes);
}

base::Result<bool> Cursor::read(LiveRecord& live) const {
  if (source_ == Source::engine && engine_->is_in_tombstone_run()) {
    live = {};
    return false;
  }
  if (source_ == Source::engine) {
    OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(engine_->value()));
    live = {.value = record.value,
            .expiry_ms = record.header.expiry_ms,
            .version = record.header.version.high,
            .type = record.header.type};
  } else {
    const Slot* slot = pending_slot();
    live = {.value = slot->value,
            .expiry_ms = slot->expiry_ms,
            .version = slot->version,
            .type = slot->type};
  }
  return live.type != kCellRecordType && !state_.expired(lifetime_of(live).end_ms);
}

void Cursor::release() {
  source_ = Source::none;
  slots_.clear();
  engine_.reset();
}

}  // namespace ostraka::kv
