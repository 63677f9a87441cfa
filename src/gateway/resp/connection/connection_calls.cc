// Connection: the calls that are still in flight, and their completion.
#include "gateway/resp/connection/connection.h"
#include "gateway/resp/pubsub/publishing.h"

#include <algorithm>

namespace ostraka::gateway::resp {

bool Connection::is_writing(base::Instant begun_by, bool ignores_job) const {
  for (const Slot* slot = pipeline_.slots().first(); slot != nullptr; slot = slot->next) {
    // The commit of a handle counts on the handle's own connection, where a pause may hold it.
    const bool may_have_effects =
        has_effects(slot->id) || slot->id == CommandId::exec ||
        (slot->id == CommandId::ostraka_commit && client_.open != nullptr);
    const bool only_waits =
        slot->next == nullptr && blocking_.is_blocked() && !blocking_.command().is_being_served();
    if (may_have_effects && !slot->done && slot->started <= begun_by && !only_waits &&
        !(ignores_job && slot == jobs_.slot())) {
      return true;
    }
  }
  return false;
}

// The messages of a script or transaction are published when its answer is rendered.
void Connection::on_answer_lost(const Slot& slot, bool is_unknown) {
  if (is_unknown) {
    server_.pause.note_unknown_outcome();
  }
  const auto has_message = [](const TransactionPart& part) { return !part.published.empty(); };
  if (slot.transaction != nullptr ? std::ranges::any_of(slot.transaction->parts, has_message)
                                  : may_carry_messages(slot)) {
    server_.channels.publish_gap(kGapOfPublishers);
  }
}

void Connection::on_complete(Slot& slot, const base::Result<base::ByteView>& results) {
  if (is_answer_lost(results, socket_.is_open()) && !slot.read_only) [[unlikely]] {
    on_answer_lost(slot, /*is_unknown=*/!results.has_value());
  }
  if (!socket_.is_open()) {
    slot.done = true;  // recycled with the pipeline
    return;
  }
  if (results.has_value() ? take_long_get(slot, *results) : retry_.park(slot, results.error())) {
    return;
  }
  pipeline_.write_reply(slot, results);
  end_slot(slot);
}

}  // namespace ostraka::gateway::resp
