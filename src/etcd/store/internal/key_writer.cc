#include "etcd/store/internal/key_writer.h"

#include "etcd/store/internal/compaction.h"

#include <vector>

namespace ostraka::etcd {

base::Result<std::optional<Record>> KeyWriter::select(base::ByteView key) {
  key_ = key;
  old_.reset();
  OSTRAKA_ASSIGN(const bool is_present, context_.rows.get(row_key(RowKind::value, key), old_row_));
  if (is_present) {
    OSTRAKA_ASSIGN(old_, decode_record(old_row_));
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
             .value = value});
}

base::Status KeyWriter::remove() {
  if (!old_.has_value()) {
    return corrupt_row("an index names a key that is absent");
  }
  context_.header.last_deletion = next_position().revision;
  return change(std::nullopt);
}

base::Status KeyWriter::change(const std::optional<Record>& record) {
  OSTRAKA_TRY(overwrite(record));
  Change logged{.key = key_, .time_ms = context_.now_ms};
  if (old_.has_value()) {
    logged.old_value = old_row_;
  }
  if (record.has_value()) {
    logged.new_value = new_row_;
  }
  context_.header.history_bytes += log_.append(next_position(), logged);
  ++change_count_;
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
  if (lease.key_count > 0) {
    OSTRAKA_ASSIGN(const std::vector<std::string> keys, keys_of_lease(context_.rows, id));
    if (keys.size() != lease.key_count) {
      return corrupt_row("the keys of a lease");
    }
    for (const std::string& key : keys) {
      OSTRAKA_TRY(select(key));
      OSTRAKA_TRY(remove());
    }
    end_revision();
  }
  leases_.erase(lease);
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
