// Full and nearly full disks: who is told, what is refused.
#include "base/planted_bug.h"
#include "codec/operation.h"
#include "codec/transaction.h"
#include "replica/internal/replica_impl.h"

#include <algorithm>
#include <utility>

namespace ostraka::replica {
namespace {

// Where the past is kept, its end copies every key first: on a full disk the shard would stand.
bool begins_flush(base::ByteView command) {
  codec::Operation first;
  return codec::CommandReader(command).next(first).value_or(false) &&
         first.code == codec::OpCode::seal &&
         (first.flags & (codec::kSealEnds | codec::kSealKeeps)) == 0;
}

}  // namespace

// Removals are taken inside the reserve, as long as this disk has one: the followers may be out of
// it, and then the entry waits. A session is needed for them, too.
base::Status Replica::Impl::check_writable(std::span<const base::ByteView> commands,
                                           bool into_reserve) {
  base::ErrorCode code{};
  if (flags_.asleep && (leads() || leader().is_none())) {
    wake({});
  }
  if (flags_.stopped) {
    code = base::ErrorCode::shutting_down;
  } else if (error_.has_value()) {
    code = error_->code;
  } else if (!leads()) {
    code = leader().is_none() ? base::ErrorCode::no_leader : base::ErrorCode::not_leader;
  } else if (!work_.is_ready() || apply_loop_.held()) {
    code = base::ErrorCode::no_leader;  // a moment later there is one
  } else if ((flags_.disk_full || work_.is_quorum_full()) &&
             !(into_reserve && has_reserve() &&
               std::ranges::all_of(commands, codec::only_removes) &&
               !(parts_.state_machine->keeps_past() &&
                 std::ranges::any_of(commands, begins_flush)))) {
    code = base::ErrorCode::disk_full;
  } else if (flags_.write_stalled) {
    code = base::ErrorCode::busy;
  } else {
    return {};
  }
  ++counters_.refused;
  return base::fail(code, "write to the shard");
}

bool Replica::Impl::has_reserve() const {
  return !flags_.log_full && !flags_.engine_full && space_ != Space::out &&
         !planted(base::PlantedBug::replica_no_removals_when_full);
}

void Replica::Impl::on_space(bool full) {
  flags_.log_full = full;
  health_.since = parts_.executor.now();  // what waited for space was not slow
  if (!full && !durability_.appends.empty()) {
    watch_log();
  }
  settle_disk_full();
}

void Replica::Impl::set_space(Space space) {
  space_ = space;
  apply_loop_.set_disk_full(space != Space::enough);
  settle_disk_full();
}

void Replica::Impl::settle_disk_full() {
  const bool stuck = flags_.disk_full && planted(base::PlantedBug::replica_full_for_ever);
  const bool full = flags_.log_full || flags_.engine_full || space_ != Space::enough || stuck;
  if (full == std::exchange(flags_.disk_full, full) || housekeeping_.disk_full_timer == nullptr) {
    return;
  }
  if (full) {
    housekeeping_.disk_full_timer->arm(parts_.executor.now() + options_.disk_full_step_down);
  } else {
    housekeeping_.disk_full_timer->disarm();
  }
  feed(protocol::DiskSpace{.full = full, .unfit = !health_.told.fit()});
}

// A leader that cannot store entries any more gives way to one that can, if a quorum can. Else it
// stays: nobody could open a term, and here linearizable reads go on.
void Replica::Impl::hand_over_full() {
  if (leads()) {
    if (const model::NodeId heir = work_.heir({}); !heir.is_none()) {
      feed(protocol::TransferLeadership{next_request(), heir});
    }
  }
  housekeeping_.disk_full_timer->arm(parts_.executor.now() + options_.disk_full_step_down);
}

}  // namespace ostraka::replica
