#include "storage/kv/mvcc/mvcc_reads.h"

#include "base/planted_bug.h"
#include "codec/changes/changed_rows.h"
#include "codec/scan/scan_page.h"
#include "codec/txn/read_steps.h"
#include "codec/txn/transaction.h"
#include "codec/types/collection.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/change_log/changed_keys.h"
#include "storage/kv/mvcc/export_page.h"
#include "storage/kv/mvcc/mvcc_rows.h"
#include "storage/kv/mvcc/mvcc_view.h"
#include "storage/kv/mvcc/scan_page.h"
#include "storage/kv/txn/participant.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

// Newer elements that one scan may skip; that takes a few tenths of a second.
constexpr std::size_t kSkippedRowsMax = 200'000;

bool supports_mvcc_read(const codec::Operation& operation) {
  return codec::is_read(operation.code) && operation.code != codec::OpCode::as_of &&
         !codec::is_shard_operation(operation.code);
}

// Retention ends when an entry is applied. An idle shard would serve an expired scan until its next
// write, so that the parts of one scan would fail unpredictably.
bool has_scan_expired(const ShardState& state, codec::Timestamp timestamp) {
  MvccState now = state.mvcc;
  now.advance(state.log_time_of_read());
  return !now.is_retained() || timestamp < now.since();
}

}  // namespace

struct MvccReads::Reader {
  explicit Reader(const ShardState& of) : view(of.engine, of.options, kSkippedRowsMax) {}

  base::Status answer(std::span<const codec::Operation> command, bool is_etcd,
                      codec::ResultWriter& out) {
    if (command.front().code == codec::OpCode::mvcc_rows) {
      return codec::is_for_parallel_scan(command.front())
                 ? answer_scan_step(view, is_etcd, command.front(), out)
                 : answer_mvcc_rows(view, command.front(), out);
    }
    if (command.front().code == codec::OpCode::export_changes) {
      return answer_export_step(view, is_etcd, command.front(), out);
    }
    out.ok();
    TxnParticipant::Reading reading;
    base::Status outcome;
    for (const codec::Operation& operation : command.subspan(1)) {
      if (base::Status status = steps.read(operation, reading, out); !status.has_value()) {
        if (status.error().code != base::ErrorCode::not_in_memory) {
          return status;
        }
        outcome = std::move(status);  // continues, so that one fetch serves all operations
      }
      if (out.size() > kResultBytesMax * 2) {
        return base::fail(base::ErrorCode::too_large, "the answer to one command");
      }
    }
    return outcome;
  }

  MvccView view;
  Operations operations{view.state};
  TxnParticipant steps{view.state, operations};
};

MvccReads::MvccReads(ShardState& state) : state_(state) {}

MvccReads::~MvccReads() = default;

base::Status MvccReads::read(const codec::Operation& first, codec::CommandReader& rest,
                             std::string& results) {
  std::vector<codec::Operation> command = {first};
  for (codec::Operation operation;; command.push_back(operation)) {
    OSTRAKA_ASSIGN(const bool more, rest.next(operation));
    if (!more) {
      break;
    }
  }
  codec::ResultWriter out(results);
  if (!admits(command, out)) {
    return {};
  }
  const auto as_of = codec::AsOfStep::decode(first);
  if (state_.buffer.old_versions.is_unwritten(as_of.timestamp)) {
    OSTRAKA_TRY(state_.write());
    state_.buffer.old_versions.note_written();
  }
  if (reader_ == nullptr) {
    reader_ = std::make_unique<Reader>(state_);
  }
  OSTRAKA_TRY(reader_->view.show(state_.meta.extent.bounds(), state_.keyspaces, as_of.timestamp));
  if (first.code == codec::OpCode::mvcc_rows && (first.flags & codec::kListsChangedKeys) != 0) {
    return answer_changed_keys(state_, reader_->view.state.keyspaces, first, out);
  }
  reader_->view.state.meta.applied.log_time = base::WallTime::from_milliseconds(
      as_of.log_time_ms > 0 ? as_of.log_time_ms : as_of.timestamp / codec::kTimestampsPerMs);
  // A dry run in the view must choose the same form for a string as the shard would.
  reader_->view.state.meta.applied.cluster_version = state_.meta.applied.cluster_version;
  reader_->view.state.begin_read(nullptr);
  base::Status status = reader_->answer(command, state_.is_etcd, out);
  static_cast<void>(reader_->view.state.end_read());
  return status;
}

bool MvccReads::admits(std::span<const codec::Operation> operations,
                       codec::ResultWriter& out) const {
  const codec::Operation& first = operations.front();
  const codec::Timestamp timestamp = codec::AsOfStep::decode(first).timestamp;
  const bool is_of_rows = first.code == codec::OpCode::mvcc_rows;
  const codec::Timestamp after =
      is_of_rows ? codec::MvccRowsStep::decode(first).old_versions_after : 0;
  const codec::Timestamp earliest = after > 0 ? std::min(after, timestamp) : timestamp;
  // The closed source of a migration takes no more writes, whatever its clock says.
  const MigrationFence* const fence = state_.fences.find(first.keyspace);
  const bool is_final = state_.meta.extent.bounds().has_value() && fence != nullptr &&
                        fence->state == codec::FenceState::closed;
  const bool is_closed = timestamp < state_.mvcc.now() || is_final ||
                         (planted(base::PlantedBug::kv_read_time_forgotten) &&
                          timestamp < MvccState::timestamp_of(state_.log_time_of_read()));
  const auto any = [operations](auto is) { return std::ranges::any_of(operations, is); };
  if (!std::ranges::all_of(operations.subspan(1), supports_mvcc_read) ||
      (first.code != codec::OpCode::as_of && operations.size() > 1)) {
    out.failure(codec::Failure::bad_arguments);
  } else if (state_.meta.extent.frozen() || any([this](const codec::Operation& each) {
               return !state_.meta.extent.holds(each);
             })) {
    out.failure(state_.meta.extent.rejection_of(operations));
  } else if (!state_.mvcc.is_retained() || earliest < state_.mvcc.since() ||
             (is_of_rows && codec::is_for_parallel_scan(first) &&
              has_scan_expired(state_, timestamp))) {
    out.failure(codec::Failure::past_is_gone);
  } else if (!is_closed) {
    out.failure(codec::Failure::not_closed);
  } else if (any([&](const codec::Operation& each) { return is_undecided(each, timestamp); })) {
    codec::write_lock_conflict({.refusals = state_.locks.refusals.count(), .key = {}}, out);
  } else {
    return true;
  }
  return false;
}

// A commit timestamp is never below the prepare timestamps, so intents prepared later are
// irrelevant.
bool MvccReads::is_undecided(const codec::Operation& operation, codec::Timestamp timestamp) const {
  const LockTable& locks = state_.locks;
  if (!locks.has_locks() || codec::has_no_key(operation.code) ||
      planted(base::PlantedBug::kv_past_ignores_staged)) {
    return false;
  }
  const auto may_write = [timestamp](const KeyLock& lock) {
    return !lock.writes.empty() && lock.timestamp <= timestamp;
  };
  if (locks.shard_lock().has_value() && may_write(*locks.shard_lock())) {
    return true;
  }
  if (codec::is_range_operation(operation.code)) {
    return std::ranges::any_of(locks.queues().all(),
                               [&](const auto& row) { return may_write(row->value.front()); });
  }
  return !codec::visit_keys(operation, [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
    const LockQueue* const queue = locks.find(key);
    return queue == nullptr || !may_write(queue->front());
  });
}

}  // namespace ostraka::kv
