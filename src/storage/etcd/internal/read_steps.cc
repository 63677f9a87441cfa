#include "storage/etcd/internal/read_steps.h"

#include "base/planted_bug.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/internal/change_log.h"
#include "storage/etcd/internal/range_reader.h"
#include "storage/etcd/internal/validation.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace ostraka::etcd {
namespace {

base::Result<Event> event_of(const Change& change, std::int64_t revision, bool has_prev_kv) {
  Event event;
  if (change.new_value.has_value()) {
    OSTRAKA_ASSIGN(const Record record, decode_record(*change.new_value));
    event.kv = key_value_of(change.key, record);
  } else {
    event.type = EventType::remove;
    event.kv = {.key = std::string(change.key), .mod_revision = revision};
  }
  if (has_prev_kv && change.old_value.has_value()) {
    OSTRAKA_ASSIGN(const Record old, decode_record(*change.old_value));
    event.prev_kv = key_value_of(change.key, old);
  }
  return event;
}

// Appends the events from `start` on, and returns the position of the first unexamined change.
base::Result<ChangePosition> append_events(Context& context, const ChangesRequest& request,
                                           ChangePosition start, std::vector<Event>& events) {
  const Header& header = context.header;
  const KeyRange range{.key = request.key, .range_end = request.range_end};
  std::int64_t last = request.last_revision > 0 ? std::min(request.last_revision, header.revision)
                                                : header.revision;
  // The reader repeats its request until the ticks have logged the whole revision.
  for (const PendingDeletion& deletion : context.extension.deletions) {
    if (deletion.keys_left > 0 && deletion.position.revision >= start.revision &&
        deletion.position.revision <= last) {
      last = deletion.position.revision - 1;
      if (last < start.revision) {
        return context.refuse(Error::too_many_requests);
      }
    }
  }
  Budget budget = context.limits.step;
  if (request.max_bytes != 0) {
    budget.bytes = std::min(budget.bytes, request.max_bytes);
  }
  ChangeLog log(context.rows);
  ChangePosition position = start;
  std::size_t complete_events = 0;  // those of whole revisions
  while (position.revision <= last && !budget.is_spent()) {
    OSTRAKA_ASSIGN(const Change change, log.read(position));
    budget.spend(1, change.stored_bytes);
    const bool is_at_compaction = position.revision == header.compacted;
    const bool is_lost = planted(base::PlantedBug::etcd_lost_delete) && is_at_compaction &&
                         !change.new_value.has_value();
    if (range.contains(change.key) && !is_lost) {
      OSTRAKA_ASSIGN(Event event,
                     event_of(change, position.revision, request.prev_kv && !is_at_compaction));
      events.push_back(std::move(event));
    }
    position = change.next;
    if (position.sequence == 0) {
      complete_events = events.size();
    }
  }
  if (position.revision != start.revision) {
    events.resize(complete_events);
    position.sequence = 0;
  }
  return position;
}

}  // namespace

base::Result<RangeStepResponse> range_step(Context& context, const RangeStepRequest& request) {
  const RangeRequest& range = request.range;
  OSTRAKA_TRY(validate(context, range));
  const std::int64_t current = context.header.revision;
  RangeStepResponse response{.header = context.response_header(),
                             .revision = range.revision > 0 ? range.revision : current};
  OSTRAKA_TRY(check_readable(context, response.revision));
  const auto is_full = [&] {
    return range.limit > 0 && std::cmp_greater_equal(response.kvs.size(), range.limit);
  };
  const auto add = [&](base::ByteView key, Record record) {
    ++response.count;
    if (range.count_only || !passes_filters(range, record)) {
      return true;
    }
    if (is_full()) {
      response.more = true;
      return true;
    }
    if (range.keys_only) {
      record.value = {};
    }
    response.kvs.push_back(key_value_of(key, record));
    return !request.stop_at_limit || !is_full();
  };
  // The permission was checked for the range, so the resume key must not lead out of it.
  KeyRange rest{.key = range.key, .range_end = range.range_end};
  if (!rest.is_single()) {
    rest.key = std::max(rest.key, base::ByteView(request.resume_key));
  }
  Budget budget = context.limits.step;
  const auto past = response.revision < current ? std::optional(response.revision) : std::nullopt;
  OSTRAKA_ASSIGN(response.next_key, RangeReader(context, past, budget, add).read(rest));
  return response;
}

base::Result<ChangesResponse> read_changes(Context& context, const ChangesRequest& request) {
  const Header& header = context.header;
  ChangesResponse response{
      .header = context.response_header(),
      .next_revision = request.revision != 0 ? request.revision : header.revision + 1,
      .next_sequence = request.sequence,
      .compact_revision = header.compacted};
  if (header.may_have_users) {
    OSTRAKA_ASSIGN(const auth::State state, auth::read_state(context.rows));
    response.auth_revision = state.is_enabled ? state.revision : 0;
  }
  if (response.next_revision < header.compacted) {
    response.is_compacted = true;
    return response;
  }
  const ChangePosition start{.revision = std::max(response.next_revision, header.first_revision),
                             .sequence = static_cast<std::uint32_t>(request.sequence)};
  if (request.sequence != 0) {
    // Checked here, because a change that is missing later means that the replica is damaged.
    ChangeLog log(context.rows);
    OSTRAKA_ASSIGN(const std::optional<Change> first, log.find(start));
    if (!first.has_value() || request.sequence > std::numeric_limits<std::uint32_t>::max()) {
      return context.refuse(Error::malformed, "the cursor names no change");
    }
  }
  OSTRAKA_ASSIGN(const ChangePosition next,
                 append_events(context, request, start, response.events));
  response.next_revision = next.revision;
  response.next_sequence = next.sequence;
  return response;
}

}  // namespace ostraka::etcd
