#include "storage/kv/cache/victim_search.h"

#include "base/hash.h"
#include "codec/command/cache_steps.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/state/lifetime.h"
#include "storage/kv/state/stored_keys.h"
#include "storage/versioned/record.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace ostraka::kv {
namespace {

using model::EvictionPolicy;

// The fraction starts at 1/8, so the pass after this many empty passes takes any key.
constexpr unsigned kFractionDoublings = 3;
// Limits on one step. Each key and each run of tombstones costs a fixed amount besides its size.
constexpr std::size_t kVictimsMax = 1024;
constexpr std::size_t kEvictionCommandBytesMax = std::size_t{1} << 20;
constexpr std::size_t kSearchStepBytes = std::size_t{8} << 20;
constexpr std::size_t kSearchedKeyCost = 1024;
constexpr std::size_t kSearchedGapCost = 64 * kSearchedKeyCost;

bool is_random(EvictionPolicy policy) {
  return policy == EvictionPolicy::allkeys_random || policy == EvictionPolicy::volatile_random;
}

}  // namespace

bool has_no_victims(const Cache& cache) {
  return cache.search.empty_passes > kFractionDoublings && !cache.search.has_found;
}

bool VictimSearch::is_done() const {
  return found_bytes_ >= wanted_bytes_ || victims_ >= kVictimsMax ||
         command_.bytes() >= kEvictionCommandBytesMax || cost_ >= kSearchStepBytes;
}

base::Result<std::uint64_t> VictimSearch::run(std::uint64_t wanted_bytes) {
  wanted_bytes_ = wanted_bytes;
  const bool is_volatile = model::is_volatile(cache_.setting.share.policy);
  if (is_volatile) {
    OSTRAKA_TRY(state_.write());  // the index is read from the engine
  }
  if (cache_.setting.share.policy == EvictionPolicy::volatile_ttl) {
    std::string first;
    expiry_key(first, state_.shard, position_.first_expiry_ms, {});
    position_.next = std::min(position_.next, first);
    position_.first_expiry_ms = std::numeric_limits<std::int64_t>::max();
  }
  // A step with victims ends with its pass, because the next pass would find them again.
  do {
    choose_threshold();
    OSTRAKA_ASSIGN(const std::optional<std::string> next,
                   is_volatile ? search_expiry_index() : search_keys());
    position_.next = next.value_or(std::string());
    if (!next.has_value()) {
      ++position_.passes;
      position_.empty_passes = std::exchange(position_.has_found, false)
                                   ? 0
                                   : std::min(position_.empty_passes, kFractionDoublings) + 1;
    }
  } while (victims_ == 0 && !is_done() && position_.empty_passes <= kFractionDoublings);
  if (found_bytes_ >= wanted_bytes_) {
    position_.empty_passes = 0;
  }
  cache_.search = std::move(position_);
  return found_bytes_;
}

void VictimSearch::choose_threshold() {
  const EvictionPolicy policy = cache_.setting.share.policy;
  const double fraction = static_cast<double>(1U << position_.empty_passes) /
                          static_cast<double>(1U << kFractionDoublings);
  if (policy == EvictionPolicy::volatile_ttl || position_.empty_passes >= kFractionDoublings) {
    threshold_ = 0;
  } else if (is_random(policy)) {
    threshold_ = static_cast<AccessTable::Coldness>((1 - fraction) * AccessTable::kUnknown);
  } else if (!cache_.size.is_measured() && position_.empty_passes == 0) {
    threshold_ = AccessTable::kUnknown;  // the table may hold only the hot keys
  } else {
    threshold_ = cache_.accesses.threshold(
        fraction, model::is_volatile(policy) ? cache_.size.keys_with_ttl() : cache_.size.keys());
  }
}

bool VictimSearch::is_cold(base::ByteView stored_key) const {
  const AccessTable::Coldness coldness =
      is_random(cache_.setting.share.policy)
          ? static_cast<AccessTable::Coldness>(base::hash64(stored_key, position_.passes))
          : cache_.accesses.coldness_of(base::hash64(stored_key));
  return coldness >= threshold_;
}

void VictimSearch::examine(base::ByteView stored_key, const LiveRecord& record) {
  cost_ += stored_key.size() + record.value.size();
  const base::ByteView key =
      state_.meta.extent.key_at(stored_key.substr(versioned::kKeyPrefixBytes));
  if (state_.locks.find(key) != nullptr) {
    return;
  }
  if (state_.expired(lifetime_of(record).end_ms)) {
    command_.add({.code = codec::OpCode::remove_expired, .keyspace = cache_.keyspace, .key = key});
  } else if (cache_.may_evict(record.expiry_ms) && is_cold(stored_key)) {
    const std::uint64_t version =
        std::max(record.version, state_.keyspaces.swapped_at(cache_.keyspace));
    command_.add(codec::EvictStep{cache_.keyspace, key, version, cache_.setting.version}.encode());
  } else {
    return;
  }
  found_bytes_ += cache_.size.bytes_of(stored_key, record);
  ++victims_;
  position_.has_found = true;
}

base::Result<std::optional<std::string>> VictimSearch::search_keys() {
  std::string stored;
  Cursor cursor(state_);
  cursor.seek_forward(cache_.keyspace, position_.next, {}, Cursor::TombstoneRuns::shown);
  for (; cursor.valid() && !is_done(); cursor.advance()) {
    LiveRecord record;
    OSTRAKA_ASSIGN(const bool is_live, cursor.read(record));
    const bool is_gap = !is_live && lifetime_of(record).end_ms == 0;
    cost_ += is_gap ? kSearchedGapCost : kSearchedKeyCost;
    if (!is_gap) {
      examine(stored.assign(cache_.prefix).append(cursor.position()), record);
    }
  }
  OSTRAKA_TRY(cursor.status());
  return cursor.valid() ? std::optional(std::string(cursor.position())) : std::nullopt;
}

// A record that is not in memory does not end the step, so that one fetch gets all its records.
base::Result<std::optional<std::string>> VictimSearch::search_expiry_index() {
  const auto index =
      state_.engine.iterate({.family = port::Family::expiry,
                             .lower = std::max(position_.next, shard_begin(state_.shard)),
                             .upper = shard_end(state_.shard),
                             .yields_at_tombstones = true});
  base::Status status;
  std::size_t unread = 0;
  for (index->seek_first(); index->valid() && !is_done() && unread < kVictimsMax; index->next()) {
    cost_ += index->is_in_tombstone_run() ? kSearchedGapCost : kSearchedKeyCost;
    if (index->is_in_tombstone_run()) {
      continue;
    }
    if (base::Status examined = examine_indexed(index->key()); !examined.has_value()) {
      status = std::move(examined);
      ++unread;
    }
  }
  OSTRAKA_TRY(index->status());
  OSTRAKA_TRY(status);
  return index->valid() ? std::optional(std::string(index->key())) : std::nullopt;
}

// The index has stale entries, and the entries of the shard's other databases.
base::Status VictimSearch::examine_indexed(base::ByteView index_key) {
  if (index_key.size() < kExpiryPrefixBytes) {
    return base::fail(base::ErrorCode::corruption, "expiry index key");
  }
  const base::ByteView stored = index_key.substr(kExpiryPrefixBytes);
  if (!stored.starts_with(cache_.prefix) ||
      !state_.meta.extent.holds(cache_.keyspace, stored.substr(cache_.prefix.size()))) {
    return {};
  }
  OSTRAKA_ASSIGN(const bool present, state_.engine.get(port::Family::data, stored, record_));
  if (!present) {
    return {};
  }
  OSTRAKA_ASSIGN(const versioned::Record record, versioned::decode_record(record_));
  if (lifetime_of(record).due_ms == expiry_of(index_key)) {
    examine(stored, {.value = record.value,
                     .expiry_ms = record.header.expiry_ms,
                     .version = record.header.version.high,
                     .type = record.header.type});
  }
  return {};
}

}  // namespace ostraka::kv
