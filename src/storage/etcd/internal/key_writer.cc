#include "storage/etcd/internal/key_writer.h"

#include "storage/etcd/internal/compaction.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::etcd {

bool DeletionPlan::add(base::ByteView key, const Record& record, Budget& budget) {
  const std::uint64_t bytes = key.size() + record.value.size();
  if (keys.empty() || !budget.is_spent()) {
    keys.emplace_back(key);
    budget.spend(kRowsPerRemoval, bytes);
    return true;
  }
  if (rest.keys_left++ == 0) {
    rest.key = key;
  }
  rest.bytes_left += bytes;
  return false;
}

base::Result<std::optional<Record>> KeyWriter::select(base::ByteView key) {
  key_ = key;
  old_.reset();
  old_row_.clear();
  OSTRAKA_ASSIGN(const bool is_present, context_.rows.get(row_key(RowKind::value, key), old_row_));
  if (is_present) {
    OSTRAKA_ASSIGN(old_, decode_record(old_row_));
    if (const PendingDeletion* const deletion = context_.extension.deletion_of(key, *old_)) {
      OSTRAKA_TRY(settle(*deletion));
      old_.reset();
    }
  }
  return old_;
}

base::Status KeyWriter::put(base::ByteView value, std::int64_t lease) {
  const ChangePosition position = next_position();
  return change(
      Record{.create_revision = old_.has_value() ? old_->create_revision : position.revision,
             .written = position,
             .version = old_.has_value() ? old_->version + 1 : 1,
             .lease = lease,
             .value = value},
      position);
}

base::Status KeyWriter::remove() {
  if (!old_.has_value()) {
    return corrupt_row("an index names a key that is absent");
  }
  context_.header.last_deletion = next_position().revision;
  return change(std::nullopt, next_position());
}

base::Status KeyWriter::remove(DeletionPlan plan) {
  for (const std::string& key : plan.keys) {
    OSTRAKA_TRY(select(key));
    OSTRAKA_TRY(remove());
  }
  if (plan.rest.keys_left > 0 || plan.rest.lease != 0) {
    plan.rest.position = next_position();
    plan.rest.next_sequence = change_count_;
    context_.extension.deletions.push_back(std::move(plan.rest));
  }
  return {};
}

base::Status KeyWriter::check_backlog() {
  if (pending_before_ >= kPendingDeletionsMax &&
      context_.extension.deletions.size() > pending_before_) {
    return context_.refuse(Error::too_many_requests);
  }
  return {};
}

base::Status KeyWriter::settle(const PendingDeletion& covering) {
  std::vector<PendingDeletion>& all = context_.extension.deletions;
  PendingDeletion& deletion = all[static_cast<std::size_t>(&covering - all.data())];
  --deletion.keys_left;
  deletion.bytes_left -= key_.size() + old_->value.size();
  // Nobody can read these changes, and the collection of history may have passed them.
  if (deletion.position.revision < context_.header.compacted) {
    return overwrite(std::nullopt);
  }
  return change(std::nullopt,
                {.revision = deletion.position.revision, .sequence = deletion.next_sequence});
}

// Oldest first, so that no earlier deletion still has keys of a lease whose own deletion ends.
base::Status KeyWriter::continue_deletions() {
  std::vector<PendingDeletion>& deletions = context_.extension.deletions;
  for (Budget budget = context_.limits.tick; !deletions.empty() && !budget.is_spent();) {
    PendingDeletion& deletion = deletions.front();
    std::vector<std::string> keys;
    std::string next;
    const auto add = [&](base::ByteView key, base::ByteView row) -> base::Result<bool> {
      if (budget.is_spent()) {
        next = key;
        return false;
      }
      keys.emplace_back(key);
      budget.spend(kRowsPerRemoval, key.size() + row.size());
      return true;
    };
    OSTRAKA_TRY(deletion.lease != 0
                    ? leases_.scan_keys(deletion.lease, deletion.key, add)
                    : scan_keys(context_.rows, RowKind::value, deletion.range(), add));
    budget.spend(kRowsPerScan, 0);
    for (const std::string& key : keys) {
      OSTRAKA_TRY(select(key));
    }
    if (deletion.keys_left > 0) {
      deletion.key = std::move(next);
      return deletion.key.empty() ? corrupt_row("the keys of a pending deletion") : base::Status();
    }
    if (deletion.lease != 0) {
      OSTRAKA_ASSIGN(const Lease lease, leases_.stored(deletion.lease));
      leases_.erase(lease);
    }
    deletions.erase(deletions.begin());
  }
  return {};
}

base::Status KeyWriter::change(const std::optional<Record>& record, ChangePosition position) {
  OSTRAKA_TRY(overwrite(record));
  Change logged{.key = key_, .time_ms = context_.now_ms};
  if (old_.has_value()) {
    logged.old_value = old_row_;
  }
  if (record.has_value()) {
    logged.new_value = new_row_;
  }
  OSTRAKA_ASSIGN(const std::uint64_t bytes, log_.append(position, logged));
  context_.header.history_bytes += bytes;
  change_count_ += position == next_position() ? 1 : 0;
  for (PendingDeletion& deletion : context_.extension.deletions) {
    if (deletion.position.revision == position.revision) {
      deletion.next_sequence = position.sequence + 1;
    }
  }
  return {};
}

base::Status KeyWriter::overwrite(const std::optional<Record>& record) {
  Header& header = context_.header;
  if (old_.has_value()) {
    const std::uint64_t bytes = key_.size() + old_->value.size();
    --header.key_count;
    header.live_bytes -= bytes;
    if (old_->lease != 0) {
      OSTRAKA_TRY(leases_.remove_key(old_->lease, key_, bytes));
    }
  }
  if (!record.has_value()) {
    context_.rows.remove(row_key(RowKind::value, key_));
    return {};
  }
  const std::uint64_t bytes = key_.size() + record->value.size();
  ++header.key_count;
  header.live_bytes += bytes;
  new_row_ = encode_record(*record);
  context_.rows.put(row_key(RowKind::value, key_), new_row_);
  return record->lease != 0 ? leases_.add_key(record->lease, key_, bytes) : base::Status();
}

base::Status KeyWriter::revoke(std::int64_t id) {
  OSTRAKA_ASSIGN(const Lease lease, leases_.require(id));
  if (leases_.is_large(lease)) {
    return revoke_large(lease);
  }
  if (lease.key_count > 0) {
    std::vector<std::string> keys;
    OSTRAKA_TRY(leases_.scan_keys(id, {}, [&keys](base::ByteView key, base::ByteView) {
      keys.emplace_back(key);
      return true;
    }));
    if (keys.size() != lease.key_count) {
      return corrupt_row("the keys of a lease");
    }
    for (const std::string& key : keys) {
      OSTRAKA_TRY(select(key));
      OSTRAKA_TRY(old_.has_value() ? remove() : base::Status());
    }
    end_revision();
  }
  leases_.erase(lease);
  return {};
}

base::Status KeyWriter::revoke_large(const Lease& lease) {
  const Extension& extension = context_.extension;
  // The lease's own counts include the keys that the deletion of a range has already taken.
  const bool must_count = std::ranges::any_of(
      extension.deletions, [](const PendingDeletion& each) { return each.lease == 0; });
  DeletionPlan plan{.rest = {.lease = lease.id}};
  Budget budget = context_.limits.tick;
  const auto add = [&](base::ByteView key, base::ByteView row) -> base::Result<bool> {
    OSTRAKA_ASSIGN(const Record record, decode_record(row));
    return extension.deletion_of(key, record) != nullptr || plan.add(key, record, budget) ||
           must_count;
  };
  OSTRAKA_TRY(leases_.scan_keys(lease.id, {}, add));
  // A release that ignores the extension then takes the lease for expired, and deletes the rest.
  OSTRAKA_TRY(leases_.start({.id = lease.id, .granted_ttl = lease.ttl}));
  OSTRAKA_TRY(remove(std::move(plan)));
  if (!must_count) {
    OSTRAKA_ASSIGN(const Lease rest, leases_.stored(lease.id));
    context_.extension.deletions.back().keys_left = rest.key_count;
    context_.extension.deletions.back().bytes_left = rest.bytes;
  }
  end_revision();
  return {};
}

void KeyWriter::end_revision() {
  if (change_count_ == 0) {
    return;
  }
  Header& header = context_.header;
  if (!has_history(header)) {
    header.oldest_change_ms = context_.now_ms;
  }
  ++header.revision;
  change_count_ = 0;
}

}  // namespace ostraka::etcd
