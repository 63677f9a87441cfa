#include "kv/mvcc/mvcc_reads.h"

#include "base/planted_bug.h"
#include "codec/types/collection.h"
#include "codec/txn/transaction.h"
#include "kv/apply/operations.h"
#include "kv/mvcc/mvcc_rows.h"
#include "kv/mvcc/mvcc_view.h"
#include "kv/txn/steps.h"

#include <algorithm>
#include <vector>

namespace ostraka::kv {
namespace {

// Elements that came since, which one walk passes: some tenths of a second.
constexpr std::size_t kPassedRowsMax = 200'000;

bool can_be_of_past(const codec::Operation& operation) {
  return codec::is_read(operation.code) && operation.code != codec::OpCode::as_of &&
         !codec::is_about_shard(operation.code);
}

}  // namespace

struct PastReads::Reader {
  explicit Reader(const ShardState& of) : view(of.engine, of.options, kPassedRowsMax) {}

  base::Status answer(std::span<const codec::Operation> command, codec::ResultWriter& out) {
    if (command.front().code == codec::OpCode::past_rows) {
      return tell_past_rows(view, command.front(), out);
    }
    out.ok();
    Steps::Reading reading;
    for (const codec::Operation& operation : command.subspan(1)) {
      OSTRAKA_TRY(steps.read(operation, reading, out));
      if (out.size() > kAnswerBytesMax * 2) {
        return base::fail(base::ErrorCode::too_large, "the answer to one command");
      }
    }
    return {};
  }

  PastView view;
  Operations operations{view.state};
  Steps steps{view.state, operations};
};

PastReads::PastReads(ShardState& state) : state_(state) {}

PastReads::~PastReads() = default;

base::Status PastReads::read(const codec::Operation& first, codec::CommandReader& rest,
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
  if (state_.buffer.former.is_unwritten(first.number)) {
    OSTRAKA_TRY(state_.write());
    state_.buffer.former.note_written();
  }
  if (reader_ == nullptr) {
    reader_ = std::make_unique<Reader>(state_);
  }
  OSTRAKA_TRY(reader_->view.show(state_.meta.extent.bounds(), state_.keyspaces, first.number));
  reader_->view.state.meta.applied.log_time = base::WallTime::from_milliseconds(
      first.deadline_ms > 0 ? first.deadline_ms : first.number / codec::kMomentsPerMs);
  reader_->view.state.begin_read(nullptr);
  base::Status status = reader_->answer(command, out);
  static_cast<void>(reader_->view.state.end_read());
  return status;
}

bool PastReads::admits(std::span<const codec::Operation> operations,
                       codec::ResultWriter& out) const {
  const codec::Operation& first = operations.front();
  const codec::Moment moment = first.number;
  const bool is_of_rows = first.code == codec::OpCode::past_rows;
  const codec::Moment earliest =
      is_of_rows && first.number2 > 0 ? std::min(first.number2, moment) : moment;
  const bool is_closed =
      moment < state_.past.now() || (planted(base::PlantedBug::kv_read_time_forgotten) &&
                                     moment < Past::moment_of(state_.log_time_of_read()));
  const auto any = [operations](auto is) { return std::ranges::any_of(operations, is); };
  if (!std::ranges::all_of(operations.subspan(1), can_be_of_past) ||
      (is_of_rows && operations.size() > 1)) {
    out.failure(codec::Failure::bad_arguments);
  } else if (state_.meta.extent.frozen() || any([this](const codec::Operation& each) {
               return !state_.meta.extent.holds(each);
             })) {
    out.failure(state_.meta.extent.refusal_of(operations));
  } else if (!state_.past.is_kept() || earliest < state_.past.since()) {
    out.failure(codec::Failure::past_is_gone);
  } else if (!is_closed) {
    out.failure(codec::Failure::not_closed);
  } else if (any([&](const codec::Operation& each) { return is_undecided(each, moment); })) {
    codec::write_refusal({.refusals = state_.claims.refusals.count(), .key = {}}, out);
  } else {
    return true;
  }
  return false;
}

// A transaction has no earlier moment than its stages, so what is staged later is no matter.
bool PastReads::is_undecided(const codec::Operation& operation, codec::Moment moment) const {
  const Claims& claims = state_.claims;
  if (!claims.has_claims() || codec::has_no_key(operation.code) ||
      planted(base::PlantedBug::kv_past_ignores_staged)) {
    return false;
  }
  const auto may_write = [moment](const KeyClaim& claim) {
    return !claim.writes.empty() && claim.moment <= moment;
  };
  if (claims.seal().has_value() && may_write(*claims.seal())) {
    return true;
  }
  if (codec::is_about_many(operation.code)) {
    return std::ranges::any_of(claims.queues().all(),
                               [&](const auto& row) { return may_write(row->value.front()); });
  }
  return !codec::visit_keys(operation, [&](model::KeyspaceId /*keyspace*/, base::ByteView key) {
    const ClaimQueue* const queue = claims.find(key);
    return queue == nullptr || !may_write(queue->front());
  });
}

}  // namespace ostraka::kv
