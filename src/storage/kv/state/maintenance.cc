#include "storage/kv/state/maintenance.h"

#include "codec/command/operation.h"
#include "storage/kv/mvcc/mvcc_view.h"
#include "storage/kv/shared_storage.h"
#include "storage/kv/standby/fence.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/state/meta_record.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/versioned/record.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

// Bytes of keys and values that one call examines to build the expiry index.
constexpr std::size_t kIndexedBytesMax = std::size_t{1} << 20;
// Tombstone gaps that one search for the first index entry may pass.
constexpr std::size_t kGapsToFront = 2;
// A gap costs about as much as examining this many entries.
constexpr std::size_t kEntriesOfGap = 64;

struct DueKey {
  model::KeyspaceId keyspace;
  std::string key;
  bool loses_fields = false;
};

// Hashes get equal shares of `fields_max`, so that a large hash does not starve the others.
std::string removal_of(const std::vector<DueKey>& keys, std::size_t fields_max) {
  const std::int64_t hashes = std::ranges::count_if(keys, &DueKey::loses_fields);
  codec::CommandBuilder command;
  for (const DueKey& due : keys) {
    command.add({.code = codec::OpCode::remove_expired,
                 .keyspace = due.keyspace,
                 .number = due.loses_fields ? static_cast<std::int64_t>(fields_max) / hashes : 0,
                 .key = due.key});
  }
  return command.take();
}

base::Result<std::int64_t> expiry_at(const port::EngineIterator& index) {
  if (index.key().size() < kExpiryPrefixBytes) {
    return base::fail(base::ErrorCode::corruption, "expiry index key");
  }
  return expiry_of(index.key());
}

}  // namespace

std::unique_ptr<port::EngineIterator> Maintenance::scan_expiry_index(
    const std::string& from) const {
  auto iter = state_.engine.iterate({.family = port::Family::expiry,
                                     .lower = from,
                                     .upper = shard_end(state_.shard),
                                     .yields_at_tombstones = true});
  iter->seek_first();
  return iter;
}

void Maintenance::note_indexed(std::int64_t expiry_ms) {
  if (front_.empty()) {
    expiry_key(front_, state_.shard, std::numeric_limits<std::int64_t>::min(), {});
  } else if (expiry_ms <= expiry_of(front_)) {
    expiry_key(front_, state_.shard, expiry_ms, {});
  }
}

base::Status Maintenance::find_front() {
  const auto it = scan_expiry_index(front_);
  for (std::size_t gaps = 0; gaps < kGapsToFront && it->valid() && it->is_in_tombstone_run();
       ++gaps) {
    it->next();
  }
  OSTRAKA_TRY(it->status());
  if (!it->valid()) {
    expiry_key(front_, state_.shard, std::numeric_limits<std::int64_t>::max(), {});
    return {};
  }
  OSTRAKA_TRY(expiry_at(*it));
  front_ = it->key();
  return {};
}

base::Result<Maintenance::ExpiryTarget> Maintenance::expiry_target_at(base::ByteView index_key) {
  const base::ByteView stored = index_key.substr(kExpiryPrefixBytes);
  OSTRAKA_ASSIGN(const versioned::StoredKey key, versioned::decode_key(stored));
  if (key.prefix.generation != state_.keyspaces.generation(key.prefix.keyspace) ||
      !state_.meta.extent.holds(key.prefix.keyspace, key.user_key)) {
    return ExpiryTarget::nothing;
  }
  const base::Result<bool> read = state_.engine.get(port::Family::data, stored, record_);
  if (!read.has_value() && read.error().code == base::ErrorCode::not_in_memory) {
    return ExpiryTarget::not_in_memory;
  }
  OSTRAKA_ASSIGN(const bool present, read);
  if (!present) {
    return ExpiryTarget::nothing;
  }
  OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(record_));
  const Lifetime lifetime = lifetime_of(record);
  if (lifetime.due_ms != expiry_of(index_key)) {
    return ExpiryTarget::nothing;
  }
  return lifetime.due_ms == lifetime.end_ms ? ExpiryTarget::key : ExpiryTarget::fields;
}

base::Result<std::string> Maintenance::expired_command(base::WallTime now, std::size_t max) {
  const std::optional<model::ShardBounds>& bounds = state_.meta.extent.bounds();
  if (max == 0 || state_.locks.shard_lock().has_value() ||
      (bounds.has_value() && !removes_expired_data(state_, bounds->keyspace)) ||
      now.as_milliseconds() < state_.expiry_min) {
    return std::string();
  }
  OSTRAKA_TRY(state_.write());  // the index is read from the engine
  note_indexed(state_.buffer.take_first_indexed());
  OSTRAKA_TRY(find_front());
  state_.expiry_min = expiry_of(front_);
  if (now.as_milliseconds() < state_.expiry_min) {
    return std::string();
  }
  base::Result<std::string> command = find_expired(now, max);
  batch_->clear();  // after an error; its removals could be wrong by the time of the next write
  return command;
}

// Stale entries count against the limit too, but are deleted along the way.
base::Result<std::string> Maintenance::find_expired(base::WallTime now, std::size_t max) {
  constexpr std::size_t kStalePerKey = 4;
  constexpr std::size_t kFieldsPerKey = 4;
  const std::size_t examined_max = max * kStalePerKey;
  std::vector<DueKey> due;
  const auto it = scan_expiry_index(std::max(front_, expiry_resume_key_));
  std::size_t examined = 0;
  std::size_t unread = 0;
  for (; it->valid() && due.size() + unread < max && examined < examined_max; it->next()) {
    OSTRAKA_ASSIGN(const std::int64_t deadline, expiry_at(*it));
    if (deadline > now.as_milliseconds()) {
      break;
    }
    examined += it->is_in_tombstone_run() ? kEntriesOfGap : 1;
    if (it->is_in_tombstone_run()) {
      continue;
    }
    OSTRAKA_ASSIGN(const ExpiryTarget ending, expiry_target_at(it->key()));
    if (ending == ExpiryTarget::nothing) {
      batch_->remove(port::Family::expiry, it->key());
      continue;
    }
    if (ending == ExpiryTarget::not_in_memory) {
      ++unread;
      continue;
    }
    OSTRAKA_ASSIGN(const versioned::StoredKey key,
                   versioned::decode_key(it->key().substr(kExpiryPrefixBytes)));
    const model::KeyspaceId keyspace = state_.keyspaces.logical_keyspace_of(key.prefix.keyspace);
    if (state_.locks.is_prepared(state_.meta.extent.key_at(key.user_key)) ||
        state_.meta.extent.is_fenced(keyspace) || !removes_expired_data(state_, keyspace)) {
      continue;  // its removal would be proposed repeatedly without effect
    }
    due.push_back({.keyspace = keyspace,
                   .key = std::string(state_.meta.extent.key_at(key.user_key)),
                   .loses_fields = ending == ExpiryTarget::fields});
  }
  OSTRAKA_TRY(it->status());
  if (unread > 0) {
    return base::fail(base::ErrorCode::not_in_memory);
  }
  expiry_resume_key_ =
      due.empty() && examined >= examined_max && it->valid() ? it->key() : base::ByteView();
  OSTRAKA_TRY(write());
  return due.empty() ? std::string() : removal_of(due, max * kFieldsPerKey);
}

base::Result<bool> Maintenance::collect_garbage(std::size_t max_keys) {
  base::Result<bool> more = run_garbage_steps(max_keys);
  batch_->clear();  // as in expired_command()
  if (more.has_value() || more.error().code != base::ErrorCode::not_in_memory) {
    next_step_ = GarbageStep::old_versions;
  }
  return more;
}

// Writes stay buffered if there is no garbage. Writing them out here would stall the reactor on
// every call.
base::Result<bool> Maintenance::run_garbage_steps(std::size_t max_keys) {
  if (next_step_ == GarbageStep::old_versions) {
    OSTRAKA_ASSIGN(has_more_garbage_, mvcc_gc_.collect(*batch_));
    OSTRAKA_TRY(write());
    next_step_ = GarbageStep::elements;
  }
  if (next_step_ == GarbageStep::elements) {
    OSTRAKA_ASSIGN(const bool more_elements, collect_elements());
    has_more_garbage_ = has_more_garbage_ || more_elements;
    next_step_ = GarbageStep::keys;
  }
  OSTRAKA_ASSIGN(const bool any, has_garbage());
  if (!any) {
    return has_more_garbage_;
  }
  // Buffered writes may belong to a generation being collected, or to a key whose index entry is
  // checked.
  OSTRAKA_TRY(state_.write());
  if (next_step_ == GarbageStep::keys) {
    OSTRAKA_TRY(collect_generations());
    OSTRAKA_TRY(build_index(max_keys));
    next_step_ = GarbageStep::index_entries;
  }
  std::size_t budget = max_keys;
  OSTRAKA_ASSIGN(const bool more, sweep_index(budget));
  OSTRAKA_TRY(write());
  return more || has_more_garbage_ || state_.meta.unindexed.has_value();
}

base::Result<bool> Maintenance::collect_elements() {
  if (state_.buffer.is_writing()) {
    return false;
  }
  OSTRAKA_ASSIGN(const bool is_due, elements_.is_due());
  if (!is_due) {
    return false;
  }
  OSTRAKA_ASSIGN(const bool more, elements_.collect(*batch_));
  if (const base::Status written = write(); !written.has_value()) {
    state_.orphans.reset();  // the orphans must be found again by a sweep
    return std::unexpected(written.error());
  }
  return more;
}

// Index entries and the progress marker are written atomically, so the build resumes after a
// restart. Concurrent writes add their own entries.
base::Status Maintenance::build_index(std::size_t budget) {
  if (!state_.meta.unindexed.has_value()) {
    return {};
  }
  const auto [lower, upper] = stored_interval(*state_.meta.extent.bounds());
  const auto it = state_.engine.iterate(
      {.family = port::Family::data,
       .lower = lower.substr(0, versioned::kKeyPrefixBytes) + *state_.meta.unindexed,
       .upper = upper});
  std::string entry;
  std::size_t bytes = 0;  // large values are stored separately and cost disk reads
  for (it->seek_first(); it->valid() && budget > 0 && bytes < kIndexedBytesMax;
       it->next(), --budget) {
    bytes += it->value().size();
    OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(it->value()));
    const std::int64_t deadline = lifetime_of(record).due_ms;
    if (deadline != 0) {
      expiry_key(entry, state_.shard, deadline, it->key());
      batch_->put(port::Family::expiry, entry, {});
      state_.expiry_min = std::min(state_.expiry_min, deadline);
      note_indexed(deadline);
    }
  }
  OSTRAKA_TRY(it->status());
  const std::string key = meta_key(state_.shard, MetaKind::unindexed);
  std::optional<std::string> next;
  if (it->valid()) {
    next = it->key().substr(versioned::kKeyPrefixBytes);
    encode_unindexed(*next, record_);
    batch_->put(port::Family::meta, key, record_);
  } else {
    batch_->remove(port::Family::meta, key);
  }
  OSTRAKA_TRY(write());  // on failure, the next call repeats this step
  state_.meta.unindexed = std::move(next);
  if (state_.shared != nullptr) {
    state_.shared->note_change();
  }
  return {};
}

base::Result<std::vector<versioned::KeyPrefix>> Maintenance::old_generations() const {
  std::vector<versioned::KeyPrefix> found;
  for (const auto& [keyspace, state] : state_.keyspaces.all()) {
    if (state.collected != state.generation) {
      found.push_back({.keyspace = keyspace, .generation = state.generation});
    }
  }
  if (found.empty() || !state_.mvcc.is_retained()) {
    return found;
  }
  OSTRAKA_ASSIGN(const Keyspaces first, keyspaces_at(state_.engine, state_.options,
                                                     state_.keyspaces, state_.mvcc.since()));
  for (versioned::KeyPrefix& each : found) {
    each.generation = first.generation(each.keyspace);
  }
  std::erase_if(found, [this](const versioned::KeyPrefix& each) {
    return each.generation <= state_.keyspaces.all().at(each.keyspace).collected;
  });
  return found;
}

base::Result<bool> Maintenance::has_garbage() {
  OSTRAKA_ASSIGN(const std::vector<versioned::KeyPrefix> generations, old_generations());
  if (!generations.empty()) {
    return true;
  }
  note_indexed(state_.buffer.take_first_indexed());
  if (state_.expired(expiry_of(front_))) {
    OSTRAKA_TRY(find_front());
  }
  return state_.expired(expiry_of(front_)) || !sweep_from_.empty() ||
         state_.meta.unindexed.has_value();
}

// One range deletion covers all old generations. Scanning them would read every large value.
base::Status Maintenance::collect_generations() {
  OSTRAKA_ASSIGN(const std::vector<versioned::KeyPrefix> generations, old_generations());
  for (const versioned::KeyPrefix& first_remaining : generations) {
    const model::KeyspaceId keyspace = first_remaining.keyspace;
    const KeyspaceState& state = state_.keyspaces.all().at(keyspace);
    for (const port::Family family : {port::Family::data, kElementFamily}) {
      port::FamilyRange range{.family = family, .lower = {}, .upper = {}};
      versioned::append_prefix(range.lower, {.keyspace = keyspace, .generation = state.collected});
      versioned::append_prefix(range.upper, first_remaining);
      const auto it = state_.engine.iterate(range);
      it->seek_first();
      if (it->valid()) {
        batch_->remove_range(family, range.lower, range.upper);
      }
      OSTRAKA_TRY(it->status());
    }
    state_.keyspaces.set_collected(state_.shard, first_remaining, *batch_);
    OSTRAKA_TRY(write());  // before a later read can fail
  }
  return {};
}

// Skips the entries of expired keys that still await the leader's remove_expired.
base::Result<bool> Maintenance::sweep_index(std::size_t& budget) {
  note_indexed(state_.buffer.take_first_indexed());
  const auto it = scan_expiry_index(std::max(front_, sweep_from_));
  bool has_unread = false;
  base::ByteView rest;
  for (; it->valid(); it->next()) {
    OSTRAKA_ASSIGN(const std::int64_t deadline, expiry_at(*it));
    if (!state_.expired(deadline)) {
      break;
    }
    if (budget == 0) {
      rest = it->key();
      break;
    }
    budget -= std::min(budget, it->is_in_tombstone_run() ? kEntriesOfGap : 1);
    if (it->is_in_tombstone_run()) {
      continue;
    }
    OSTRAKA_ASSIGN(const ExpiryTarget ending, expiry_target_at(it->key()));
    if (ending == ExpiryTarget::nothing) {
      batch_->remove(port::Family::expiry, it->key());
    }
    has_unread = has_unread || ending == ExpiryTarget::not_in_memory;
  }
  OSTRAKA_TRY(it->status());
  if (has_unread) {
    return base::fail(base::ErrorCode::not_in_memory);
  }
  sweep_from_ = rest;
  return !rest.empty();
}

base::Status Maintenance::write() {
  if (batch_->empty()) {
    return {};
  }
  base::Status status = state_.engine.write(*batch_);
  batch_->clear();
  return status;
}

}  // namespace ostraka::kv
