#include "storage/kv/apply/prefetcher.h"

#include "codec/command/result_value.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "port/engine_cache.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/memory_limits.h"
#include "storage/kv/multi_leader/key_cells.h"
#include "storage/kv/txn/plain_commands.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/collection/collection_operations.h"
#include "storage/kv/types/list/list_segments.h"
#include "storage/kv/types/string/string_form.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv {

using codec::OpCode;

namespace {

// A dry run doubles the cost of an operation. After this many without any access to the disk, only
// a sample of the operations gets one. The first miss or blocking read ends the sampling.
constexpr std::uint64_t kWarmDryRunsMax = 4096;
constexpr std::uint64_t kWarmDryRunInterval = 32;

// Where the names of members are in the list `value`.
struct MemberNames {
  std::size_t first = 0;
  std::size_t step = 1;
};

std::optional<MemberNames> member_names_of(const codec::Operation& operation) {
  switch (operation.code) {
    case OpCode::element_get:
    case OpCode::element_remove:
    case OpCode::field_expiries:
    case OpCode::field_expire:
      return MemberNames{};
    case OpCode::element_put:
      return MemberNames{.step =
                             codec::type_in(operation.flags) == codec::DataType::hash ? 2U : 1U};
    case OpCode::field_put:
      return MemberNames{.step = 2};
    case OpCode::sorted_put:
      return MemberNames{.first = 1, .step = 2};
    default:
      return std::nullopt;
  }
}

bool names_many_members(const codec::Operation& operation) {
  constexpr std::size_t kItemsOfMany = 64;
  if (!member_names_of(operation).has_value()) {
    return false;
  }
  codec::ListReader items(operation.value);
  std::size_t count = 0;
  for (base::ByteView item; count < kItemsOfMany && items.next(item);) {
    ++count;
  }
  return count == kItemsOfMany;
}

// The operation's `key` is not a stored key, or it reads others as well.
bool reads_unnamed_keys(OpCode code) {
  switch (code) {
    case OpCode::scan:
    case OpCode::scan_reverse:
    case OpCode::count:
    case OpCode::random_key:
    case OpCode::check_keys:
    case OpCode::etcd_read:
    case OpCode::etcd_write:
      return true;
    default:
      return false;
  }
}

bool names_stored_keys(const codec::Operation& operation) {
  return can_dry_run(operation) && !codec::is_txn_step(operation.code) &&
         !codec::has_no_key(operation.code) && !reads_unnamed_keys(operation.code);
}

// A new retention policy takes effect with the next entry.
bool keeps_old_values(const ShardState& state) {
  return state.needs_timestamps() || state.mvcc.retention_ms() != 0;
}

template <typename Visit>
void visit_operations(base::ByteView command, Visit visit) {
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    visit(operation);
  }
}

}  // namespace

bool Prefetcher::begin_batch() {
  const port::EngineCache* const cache = state_.engine.cache();
  may_miss_ = cache != nullptr && cache->may_miss();
  if (cache == nullptr || (!may_miss_ && !state_.list_segments->has_long_list) ||
      !state_.buffer.check_epoch().has_value()) {
    return false;
  }
  has_unfinished_list_ = false;
  dropped_bytes_ = 0;
  const port::EngineCacheCounters counters = cache->counters();
  const std::uint64_t accesses = counters.fetches + counters.blocking_reads;
  if (std::exchange(disk_accesses_, accesses) != accesses) {
    warm_dry_runs_ = 0;
  }
  // With shared storage, a read that is not foreseen undoes its entry.
  is_sampling_ = warm_dry_runs_ > kWarmDryRunsMax && state_.shared == nullptr;
  state_.changes.begin();
  reads_old_values_ = keeps_old_values(state_) || state_.changes.wants(EventKind::created) ||
                      state_.changes.wants(EventKind::expired) ||
                      state_.changes.wants(EventKind::hash);
  state_.changes.end();
  return true;
}

void Prefetcher::read_for_proposal(base::ByteView command) {
  if (begin_batch()) {
    read_for_command(command);
    overlay_.reset();
  }
}

void Prefetcher::read_declared_keys(base::ByteView command) {
  if (!codec::is_only(command, OpCode::run_script) || !begin_batch()) {
    return;
  }
  visit_operations(command, [this](const Operation& script) {
    for (const codec::QualifiedKey& declared :
         codec::decode_qualified_keys(script.key2).value_or(std::vector<codec::QualifiedKey>())) {
      read_for(
          Operation{.code = OpCode::exists, .keyspace = declared.keyspace, .key = declared.key});
    }
  });
  overlay_.reset();
}

void Prefetcher::read_for(std::span<const port::LogEntry> entries) {
  if (!begin_batch()) {
    return;
  }
  for (const port::LogEntry& entry : entries) {
    if (entry.meta.kind == protocol::EntryKind::data) {
      read_for(entry);
    }
  }
  overlay_.reset();
}

void Prefetcher::read_for(const port::LogEntry& entry) {
  codec::EntryReader reader(entry.payload.view());
  base::Result<codec::EntryHeader> header = reader.header();
  if (header.has_value() && state_.shared != nullptr) {
    state_.change_log.read_for_trim(header->log_time);
  }
  if (!header.has_value() || header->type != codec::EntryType::commands) {
    return;
  }
  do {
    const auto session = sessions_.all().find(header->session);
    std::uint64_t serial = header->first_serial.value();
    for (base::ByteView command; reader.next_in_section(command).value_or(false); ++serial) {
      if (session != sessions_.all().end() && serial <= session->second.last) [[unlikely]] {
        std::ignore = sessions_.stored_reply(session->first, session->second, serial, scratch_);
      } else {
        read_for_command(command);
      }
    }
  } while (reader.next_section(*header).value_or(false));
}

void Prefetcher::read_for_command(base::ByteView command) {
  visit_operations(command, [this](const Operation& operation) {
    if (operation.code == OpCode::script_done) {
      codec::ListReader effects(operation.value);
      for (base::ByteView effect; effects.next(effect);) {
        read_for_plain_command(effect);
      }
    } else if (operation.code != OpCode::resolve) {
      read_for(operation);
    } else if (const LockQueue* const queue = state_.locks.find(operation.key); queue != nullptr) {
      read_for_plain_command(queue->front().writes);
    }
  });
}

void Prefetcher::read_for_plain_command(base::ByteView command) {
  visit_operations(command, [this](const Operation& operation) { read_for(operation); });
}

void Prefetcher::read_for(const Operation& operation) {
  // A retention that begins in this batch applies to the batch's later writes.
  reads_old_values_ = reads_old_values_ || operation.code == OpCode::retain_history;
  // A key of another shard must not enter this shard's cache, which would not see its writes.
  if (reads_nothing(operation) || !state_.meta.extent.holds(operation)) {
    return;
  }
  // Never sampled, because apply cannot pause in a long scan.
  if (scans_long_list(operation)) {
    state_.list_segments->is_prefetching = true;
    has_unfinished_list_ = has_unfinished_list_ || !dry_run(operation);
    state_.list_segments->is_prefetching = false;
    return;
  }
  if (!may_miss_) {
    return;
  }
  if (state_.meta.extent.is_multi_leader()) {
    read_member_cells(operation);
  }
  const bool needs_dry_run =
      operation.code == OpCode::merge_cells || reads_unnamed_keys(operation.code) ||
      (names_stored_keys(operation) && read_keys(operation) == Record::has_rows);
  // Apply refuses these reads, but a dry run sees one operation at a time.
  const bool is_refused = dropped_bytes_ > kEntryReturnedBytesMax && codec::is_read(operation.code);
  // An import writes rows without reading them.
  if (needs_dry_run && !is_refused && operation.code != OpCode::import_chunk && is_dry_run_due()) {
    dry_run(operation);
  }
}

bool Prefetcher::reads_nothing(const Operation& operation) const {
  return (operation.code == OpCode::set || operation.code == OpCode::set_for) &&
         operation.flags == 0 && operation.value.size() <= kWrittenPlainBytesMax &&
         !reads_old_values_ && state_.caches.find(operation.keyspace) == nullptr;
}

Prefetcher::Record Prefetcher::read_keys(const Operation& operation) {
  Record worst = Record::complete;
  codec::visit_keys(operation, [&](model::KeyspaceId keyspace, base::ByteView key) {
    LiveRecord live;
    if (state_.meta.extent.is_multi_leader()) {
      std::ignore = keys_.find_at(keyspace, position_of({CellKind::head, key}), live);
    }
    if (!keys_.find(keyspace, key, live).has_value()) {
      worst = Record::unread;
    } else if (live.type != 0 && is_row_encoded(live.value)) {  // even if it has expired
      worst = std::max(worst, Record::has_rows);
    }
    return true;
  });
  return worst;
}

// A dry run does not update cells, so it would not read them.
void Prefetcher::read_member_cells(const Operation& operation) {
  const std::optional<MemberNames> names = member_names_of(operation);
  if (!names.has_value() || codec::is_read(operation.code)) {
    return;
  }
  const codec::DataType type = operation.code == OpCode::sorted_put
                                   ? codec::DataType::sorted_set
                                   : codec::type_in(operation.flags);
  KeyCells cells(keys_, operation.key);
  codec::ListReader items(operation.value);
  base::ByteView item;
  for (std::size_t i = 0; items.next(item); ++i) {
    if (i % names->step == names->first && item.size() <= kElementNameMax) {
      std::ignore = cells.find_member(member_name(type, item));
    }
  }
}

void Prefetcher::read_members(const Operation& operation) {
  const std::optional<MemberNames> names = member_names_of(operation);
  LiveRecord live;
  if (!names.has_value() || !keys_.find(operation.keyspace, operation.key, live).value_or(false) ||
      live.type == 0 || !is_row_encoded(live.value)) {
    return;
  }
  Collection collection(keys_, static_cast<codec::DataType>(live.type));
  if (collection.open(operation.keyspace, operation.key) != Collection::Found::present) {
    return;
  }
  if (collection.type() == codec::DataType::hash && keys_.state().meta.extent.has_redis_order()) {
    std::ignore = collection.find(Part::others, {});  // the order list
  }
  codec::ListReader items(operation.value);
  base::ByteView item;
  for (std::size_t i = 0; items.next(item); ++i) {
    if (i % names->step == names->first && item.size() <= kElementNameMax) {
      std::ignore = collection.find(Part::members, item);
      if (collection.type() == codec::DataType::hash && collection.had_attributes()) {
        std::ignore = collection.find(Part::beside, item);  // the field's expiry
      }
    }
  }
}

bool Prefetcher::is_dry_run_due() {
  ++warm_dry_runs_;
  return !is_sampling_ || warm_dry_runs_ % kWarmDryRunInterval == 0;
}

bool Prefetcher::scans_long_list(const Operation& operation) {
  LiveRecord live;
  if (!codec::is_on_lists(operation.code) || (operation.flags & codec::kListLong) == 0 ||
      !keys_.find(operation.keyspace, operation.key, live).value_or(false) ||
      live.type != static_cast<std::uint8_t>(codec::DataType::list) ||
      !is_row_encoded(live.value)) {
    return false;
  }
  const base::Result<CollectionHeader> header = decode_collection_header(live.value);
  return header.has_value() && header->size > state_.options.lists.segmented_above;
}

// The operations of a batch share the overlay, so that each pop of a queue reaches further.
bool Prefetcher::dry_run(const Operation& operation) {
  // A dry run ends at its first miss, and the work at the end of that slice. The rest of the slice
  // may not even cover the members that are in memory, so each fetch would bring only one more.
  const bool reads_members_first = names_many_members(operation);
  if (reads_members_first) {
    read_members(operation);
  }
  Overlay& overlay = overlay_.has_value() ? *overlay_ : overlay_.emplace(state_);
  Elements& elements = state_.buffer.elements;
  // A dry run saves no old versions and records no changes, so it would not read the old rows.
  std::function<void(base::ByteView)> on_write;
  if (keeps_old_values(state_) || state_.caches.find(operation.keyspace) != nullptr) {
    on_write = [&elements, old = std::string()](base::ByteView row) mutable {
      std::ignore = elements.get(row, old);
    };
  }
  scratch_.clear();
  codec::ResultWriter dropped(scratch_);
  base::Status status;
  std::swap(elements.on_write, on_write);
  {
    const Overlay::Scope scope(overlay, state_.meta.applied.log_time);
    // execute() would check these changes in another overlay, and overlays do not nest.
    status = operation.code == OpCode::apply_changes
                 ? operations_.perform_all({&operation, 1}, kDryRunVersion, dropped)
                 : operations_.execute({&operation, 1}, kDryRunVersion, dropped);
  }
  std::swap(elements.on_write, on_write);
  dropped_bytes_ += scratch_.size();
  if (scratch_.size() > kScanBytesMax) {
    std::string().swap(scratch_);
  }
  if (!status.has_value()) {
    overlay_.reset();  // it holds half of an operation
    if (!reads_members_first) {
      read_members(operation);
    }
  }
  return status.has_value();
}

void Prefetcher::read_named(base::ByteView command) {
  const bool has_one_operation = codec::CommandReader(command).operation_count() == 1;
  visit_operations(command, [&](const Operation& operation) {
    // The only key of a command has been tried already.
    const bool is_tried = has_one_operation && !codec::has_key_list(operation.code) &&
                          !member_names_of(operation).has_value();
    if (!is_tried && names_stored_keys(operation) && state_.meta.extent.holds(operation) &&
        read_keys(operation) == Record::has_rows) {
      read_members(operation);
    }
  });
}

}  // namespace ostraka::kv
