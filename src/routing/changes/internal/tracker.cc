#include "routing/changes/internal/tracker.h"

#include "model/shard.h"
#include "port/task/wait.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <ranges>
#include <utility>

namespace ostraka::changes {
namespace {

using codec::ChangeLogStatus;
using codec::Timestamp;

// Polls and closing entries are each limited to 2,000 shards a second.
constexpr base::Duration kIntervalMin = base::Duration::milliseconds(15);
constexpr base::Duration kIntervalPerShard = base::Duration::microseconds(500);

// A quiesced shard wakes above 64 reads a second. This interval lets three nodes poll it.
constexpr base::Duration kQuietInterval = base::Duration::milliseconds(50);
constexpr base::Duration kQuietAfter = base::Duration::seconds(1);
constexpr base::Duration kFailedSurveyPause = base::Duration::milliseconds(500);

// A shard without recent changes is closed ahead of time. All such shards together then need 500
// entries a second, and the first write to one of them is delayed by the lead.
constexpr Timestamp kIdleAfter = 10'000 * codec::kTimestampsPerMs;
constexpr Timestamp kLeadPerIdleShard = 2 * codec::kTimestampsPerMs;
constexpr Timestamp kLeadMax = 5'000 * codec::kTimestampsPerMs;
// The difference between this node's clock and a shard's clock that delays no change.
constexpr Timestamp kClockTolerance = 100 * codec::kTimestampsPerMs;

Timestamp timestamp_of(base::WallTime time) {
  return time.as_milliseconds() * codec::kTimestampsPerMs;
}

bool is_idle(const ChangeLogStatus& status, Timestamp at) {
  return status.latest_change < at - kIdleAfter;
}

// The status describes only the changes. A multi-leader keyspace always logs its cells.
bool has_wanted_rows(Shards& shards, const codec::ChangeLogStatus& status) {
  return status.retention_ms != 0 || shards.wanted_rows() == codec::LogRowKind::cells;
}

}  // namespace

Tracker::Tracker(port::Executor& executor, Shards& shards, const Keyspace& keyspace)
    : Tracker(executor, shards, std::vector{keyspace.id}) {
  keyspaces_.front().name = keyspace.name;
  awaits_recording_ = false;
}

Tracker::Tracker(port::Executor& executor, Shards& shards, std::vector<model::KeyspaceId> keyspaces)
    : executor_(executor),
      shards_(shards),
      given_(std::move(keyspaces)),
      requests_(executor, shards),
      timer_(executor.make_timer([this] { begin_round(); })),
      created_at_(executor.now()) {
  for (const model::KeyspaceId id : given_) {
    keyspaces_.push_back({.id = holder_of(shards_, id)});
  }
  follow_keyspaces();
}

// Starts the rounds anew. The view stays, because its rows can still be read.
void Tracker::follow_keyspaces() {
  unsharded_.clear();
  for (const Keyspace& keyspace : keyspaces_) {
    if (!model::is_partitioned(keyspace.id)) {
      unsharded_.try_emplace(keyspace.id);
    }
  }
  has_migrated_ = false;
  last_survey_.clear();
  is_closing_round_ = false;
  forget_earlier_logs();
  timer_->arm(executor_.now());
}

void Tracker::find_earlier_logs() {
  if (!earlier_logs_.has_value() && earlier_survey_.empty()) {
    earlier_survey_.spawn(survey_predecessors(&earlier_requests_.emplace(executor_, shards_)));
  }
}

void Tracker::forget_earlier_logs() {
  earlier_survey_.cancel();
  earlier_requests_.reset();
  earlier_logs_.reset();
}

port::Task<> Tracker::survey_predecessors(Requests* requests) {
  const std::vector<Keyspace> keyspaces = keyspaces_;
  std::map<model::KeyspaceId, std::vector<EarlierLog>> found;
  for (const Keyspace& keyspace : keyspaces) {
    // A disk error of one node must not expire the cursors from before the migration.
    auto logs = co_await survey_earlier_logs(requests, keyspace.predecessors);
    while (!logs.has_value() && logs.error().code != base::ErrorCode::not_found) {
      co_await port::delay(kFailedSurveyPause);
      logs = co_await survey_earlier_logs(requests, keyspace.predecessors);
    }
    found[keyspace.id] = logs.value_or(std::vector<EarlierLog>());
  }
  earlier_logs_ = std::move(found);
  wake();
}

void Tracker::subscribe(const std::shared_ptr<Listener>& listener) {
  std::erase_if(listeners_, [](const std::weak_ptr<Listener>& each) { return each.expired(); });
  listeners_.emplace_back(listener);
}

std::shared_ptr<const Barrier> Tracker::make_barrier() {
  // Readers that give up while a shard is unavailable would otherwise grow the list.
  std::erase_if(barriers_, [](const std::weak_ptr<Barrier>& each) { return each.expired(); });
  auto barrier = std::make_shared<Barrier>(Barrier{.first_round = round_ + 1});
  barriers_.emplace_back(barrier);
  wake();
  return barrier;
}

void Tracker::advance_to(Timestamp timestamp) {
  if (timestamp > requested_) {
    requested_ = timestamp;
    wake();
  }
}

void Tracker::wake() {
  if (std::exchange(is_resting_, false)) {
    timer_->arm(std::max(executor_.now(), round_began_ + interval()));
  }
}

void Tracker::begin_round() {
  ++round_;
  is_resting_ = false;
  round_began_ = executor_.now();
  if (is_closing_round_) {
    next_closing_ = round_began_ + interval();
    const auto idle = std::ranges::count_if(
        last_survey_, [this](const auto& each) { return is_idle(each.second, wanted_); });
    const Timestamp lead = std::min(idle * kLeadPerIdleShard, kLeadMax);
    // A commit wait, and the causal order between sites, rely on timestamps that follow real time.
    const bool has_lead = std::ranges::none_of(keyspaces_, &Keyspace::needs_real_time) &&
                          lead > interval().as_microseconds();
    const Timestamp now = std::min(wanted_, timestamp_of(shards_.log_time()));
    idle_closing_ = has_lead ? std::max(wanted_, now + lead) : wanted_;
  }
  for (const Keyspace& keyspace : keyspaces_) {
    ask({model::is_partitioned(keyspace.id) ? keyspace.id : unsharded_.begin()->first, {}});
    for (std::string& position : shards_.lower_bounds(keyspace.id)) {
      ask({keyspace.id, std::move(position)});
    }
  }
}

void Tracker::ask(const Place& place) {
  if (!survey_.try_emplace(place).second) {
    return;
  }
  const auto& [keyspace, position] = place;
  const std::optional<Timestamp> closed = timestamp_to_close(place);
  std::vector<codec::Operation> request{
      closed.has_value()
          ? codec::CloseTimestampStep{.keyspace = keyspace,
                                      .position = position,
                                      .timestamp = *closed}
                .encode()
          : codec::ChangeLogStatusStep{.keyspace = keyspace, .position = position}.encode()};
  if (!model::is_partitioned(keyspace)) {
    for (const model::KeyspaceId other : unsharded_ | std::views::keys | std::views::drop(1)) {
      request.push_back(codec::ChangeLogStatusStep{.keyspace = other}.encode());
    }
  }
  requests_.send(request, [this, place](const base::Result<std::string>& results) {
    on_status(place, results);
  });
}

std::optional<Timestamp> Tracker::timestamp_to_close(const Place& place) const {
  if (!is_closing_round_) {
    return std::nullopt;
  }
  // Every survey has the empty position, so a predecessor exists.
  const ChangeLogStatus& known = std::prev(last_survey_.upper_bound(place))->second;
  if (known.now > wanted_) {
    return std::nullopt;
  }
  return is_idle(known, wanted_) ? idle_closing_ : wanted_;
}

void Tracker::on_status(const Place& place, const base::Result<std::string>& results) {
  const std::shared_ptr<Tracker> self = shared_from_this();  // a listener may end the last reader
  if (error_.has_value()) {
    return;
  }
  if (!results.has_value() && results.error().code != base::ErrorCode::database_moves) {
    fail(results.error());
    return;
  }
  has_migrated_ = has_migrated_ || !results.has_value();
  if (has_migrated_) {
    if (requests_.unanswered() == 0) {
      end_round();
    }
    return;
  }
  const std::optional<ChangeLogStatus> status = model::is_partitioned(place.first)
                                                    ? codec::read_change_log_status(*results)
                                                    : combine_unsharded(*results);
  if (!status.has_value() || (!status->upper.empty() && status->upper <= place.second)) {
    fail({base::ErrorCode::malformed, "the status of a shard's change log"});
    return;
  }
  survey_.at(place) = *status;
  ask({place.first, status->upper});
  if (requests_.unanswered() == 0) {
    end_round();
  }
}

// The keyspaces of the meta shard share its clock.
std::optional<ChangeLogStatus> Tracker::combine_unsharded(base::ByteView results) {
  std::optional<ChangeLogStatus> combined;
  for (auto& [keyspace, known] : unsharded_) {
    const std::optional<ChangeLogStatus> status =
        codec::read_change_log_status(codec::take_value(results).value_or(base::ByteView()));
    if (!status.has_value()) {
      return std::nullopt;
    }
    known = *status;
    combined = combined.value_or(known);
    combined->latest_change = std::max(combined->latest_change, known.latest_change);
    combined->complete_after = std::max(combined->complete_after, known.complete_after);
    combined->retention_ms = std::min(combined->retention_ms, known.retention_ms);
  }
  return combined;
}

base::Status Tracker::refresh_keyspaces() {
  for (Keyspace& keyspace : keyspaces_) {
    const model::KeyspaceId before = keyspace.id;
    OSTRAKA_ASSIGN(keyspace, shards_.keyspace(before));
    has_migrated_ = has_migrated_ || keyspace.id != before;
  }
  return {};
}

void Tracker::end_round() {
  last_survey_ = std::exchange(survey_, {});
  if (const base::Status exists = refresh_keyspaces(); !exists.has_value()) {
    fail(exists.error());
    return;
  }
  if (has_migrated_) {
    follow_keyspaces();
    return;
  }
  Timestamp resolved = std::numeric_limits<Timestamp>::max();
  Timestamp latest_clock = 0;
  bool is_recorded = true;
  for (const auto& [place, status] : last_survey_) {
    resolved = std::min(resolved, status.resolved());
    latest_clock = std::max(latest_clock, status.now);
    is_recorded = is_recorded && has_wanted_rows(shards_, status);
  }
  if (!is_recorded && !awaits_recording_ && !keyspaces_.front().declares_stream) {
    fail({base::ErrorCode::not_found, "the keyspace has no change stream"});
    return;
  }
  if (!is_recorded) {  // the stream was just enabled, and a shard has not heard of it yet
    is_closing_round_ = false;
    timer_->arm(executor_.now() + interval());
    return;
  }
  bool has_news = false;
  if (candidate_.has_value()) {
    has_news = !view_.has_value() || *candidate_ > view_->frontier ||
               (view_->lacks_earlier_logs && earlier_logs_.has_value());
    publish();
  }
  candidate_ = std::max(candidate_.value_or(0), resolved);
  wanted_ = std::max(demand(/*includes_pending=*/false), requested_);
  has_news = advance_barriers() || has_news;
  // After an unsafe recovery, a log is complete only from a future timestamp. Closing that at once
  // would move all clocks to the limit of the tolerated skew, so the tracker follows real time.
  wanted_ = std::min(wanted_, latest_clock);
  schedule_round();
  if (has_news) {
    notify();
  }
}

void Tracker::publish() {
  View view{.frontier = *candidate_};
  Timestamp latest_change = 0;
  for (auto each = last_survey_.begin(); each != last_survey_.end(); ++each) {
    const auto& [place, status] = *each;
    const auto next = std::next(each);
    latest_change = std::max(latest_change, status.latest_change);
    if (model::is_partitioned(place.first)) {  // the next keyspace starts at the empty position
      view.ranges.push_back(
          {.keyspace = {},
           .stored_in = place.first,
           .lower = place.second,
           .upper = next == last_survey_.end() ? std::string() : next->first.second,
           .latest_change = status.latest_change,
           .complete_after = status.complete_after});
    }
  }
  for (const auto& [keyspace, status] : unsharded_) {
    view.ranges.push_back({.keyspace = {},
                           .stored_in = keyspace,
                           .lower = {},
                           .upper = {},
                           .latest_change = status.latest_change,
                           .complete_after = status.complete_after});
  }
  add_earlier_logs(view);
  if (lag_probe_.has_value() && lag_probe_->latest_change <= view.frontier) {
    caught_up_at_ = std::exchange(lag_probe_, std::nullopt)->began;
  }
  if (latest_change <= view.frontier) {
    caught_up_at_ = round_began_;
    lag_probe_.reset();
  } else if (!lag_probe_.has_value()) {
    lag_probe_ = LagProbe{.began = round_began_, .latest_change = latest_change};
  }
  view_ = std::move(view);
}

void Tracker::add_earlier_logs(View& view) const {
  std::map<model::KeyspaceId, std::vector<AnchorRange>> by_holder;
  for (AnchorRange& range : std::exchange(view.ranges, {})) {
    by_holder[range.stored_in].push_back(std::move(range));
  }
  for (std::size_t i = 0; i < given_.size(); ++i) {
    const Keyspace& holder = keyspaces_[i];
    std::vector<AnchorRange>& ranges = by_holder[holder.id];
    Timestamp start =
        std::ranges::max(ranges | std::views::transform(&AnchorRange::complete_after));
    view.lacks_earlier_logs |= !holder.predecessors.empty() && !earlier_logs_.has_value();
    const std::vector<EarlierLog> logs = earlier_logs_.has_value()
                                             ? logs_leading_to(start, earlier_logs_->at(holder.id))
                                             : std::vector<EarlierLog>();
    const Timestamp own_start = logs.empty() ? 0 : start;
    for (AnchorRange& range : ranges) {
      range.starts_after = own_start;
    }
    for (const EarlierLog& log : logs) {
      start = log.complete_after;
      ranges.push_back({.keyspace = {},
                        .stored_in = log.keyspace,
                        .lower = {},
                        .upper = {},
                        .latest_change = log.end,
                        .starts_after = start});
    }
    for (AnchorRange& range : ranges) {
      range.keyspace = given_[i];
      range.complete_after = start;
      view.ranges.push_back(std::move(range));
    }
    view.complete_after = std::max(view.complete_after, start);
  }
}

// Returns whether a barrier was reached.
bool Tracker::advance_barriers() {
  if (barriers_.empty()) {
    return false;
  }
  const Timestamp acknowledged = demand(/*includes_pending=*/true);
  const Timestamp cursor = demand(/*includes_pending=*/true, candidate_);
  bool is_any_reached = false;
  std::erase_if(barriers_, [&](const std::weak_ptr<Barrier>& each) {
    const std::shared_ptr<Barrier> barrier = each.lock();
    if (barrier == nullptr || barrier->first_round > round_) {
      return barrier == nullptr;
    }
    if (!barrier->timestamp.has_value()) {
      barrier->timestamp = acknowledged;
      barrier->cursor = cursor;
    }
    barrier->is_reached = view_.has_value() && *barrier->timestamp <= view_->frontier;
    is_any_reached = is_any_reached || barrier->is_reached;
    wanted_ = std::max(wanted_, *barrier->timestamp);
    return barrier->is_reached;
  });
  return is_any_reached;
}

// The frontier that covers the changes which the last survey has seen. A transaction can be
// acknowledged while its write intents are pending; its timestamp is then not after the clocks of
// its shards.
Timestamp Tracker::demand(bool includes_pending, std::optional<Timestamp> if_ahead) const {
  const Timestamp now = timestamp_of(shards_.log_time());
  Timestamp demanded = 0;
  for (const auto& [place, status] : last_survey_) {
    const Timestamp latest =
        includes_pending && status.oldest_pending != 0 ? status.now : status.latest_change;
    // A write to a shard that was closed ahead waits for real time. Closing its timestamp in all
    // shards would cost the entries that the lead saves. A larger distance is clock skew.
    const bool is_ahead = latest > now + kClockTolerance && latest <= now + kLeadMax;
    demanded =
        std::max({demanded, is_ahead ? if_ahead.value_or(now) : latest, status.complete_after});
  }
  return demanded;
}

void Tracker::schedule_round() {
  const base::Instant now = executor_.now();
  const bool can_publish =
      !view_.has_value() || (wanted_ > view_->frontier && *candidate_ > view_->frontier);
  // Two such rounds never follow each other: busy shards would keep the tracker polling nonstop.
  is_publishing_round_ = can_publish && !is_publishing_round_;
  is_closing_round_ =
      !is_publishing_round_ && std::ranges::any_of(last_survey_, [this](const auto& each) {
        return each.second.now <= wanted_;
      });
  if (!view_.has_value() || wanted_ > view_->frontier) {
    active_at_ = now;
  }
  if (is_publishing_round_) {
    timer_->arm(now);
  } else if (is_closing_round_) {
    timer_->arm(std::max(now, next_closing_));
  } else {
    is_resting_ = barriers_.empty() && now - active_at_ >= kQuietAfter;
    timer_->arm(now + (is_resting_ ? std::max(interval(), kQuietInterval) : interval()));
  }
}

base::Duration Tracker::interval() const {
  return std::max(kIntervalMin, kIntervalPerShard * static_cast<std::int64_t>(last_survey_.size()));
}

void Tracker::fail(const base::Error& error) {
  error_ = error;
  notify();
}

void Tracker::notify() {
  // A listener may subscribe another one.
  const std::vector<std::weak_ptr<Listener>> listeners = listeners_;
  for (const std::weak_ptr<Listener>& each : listeners) {
    if (const std::shared_ptr<Listener> listener = each.lock()) {
      (*listener)();
    }
  }
}

std::optional<Holdup> Tracker::holdup() const {
  std::optional<Holdup> found = frontier_holdup();
  return found.has_value() || !earlier_requests_.has_value() ? found : earlier_requests_->holdup();
}

std::optional<Holdup> Tracker::frontier_holdup() const {
  if (std::optional<Holdup> unanswered = requests_.holdup()) {
    return unanswered;
  }
  const auto holdup_at = [this](const Place& place, const char* reason) {
    return Holdup{.shard = shards_.shard_at(place.first, place.second), .reason = reason};
  };
  for (const auto& [place, status] : last_survey_) {
    if (!has_wanted_rows(shards_, status)) {
      return holdup_at(place, "has not started to record changes");
    }
    if (status.complete_after > status.now) {
      return holdup_at(place, "was recovered, and starts its change log again in a few seconds");
    }
  }
  const auto slowest = std::ranges::min_element(
      last_survey_, {}, [](const auto& each) { return each.second.resolved(); });
  if (slowest != last_survey_.end() && slowest->second.oldest_pending != 0 &&
      slowest->second.oldest_pending <= wanted_) {
    return holdup_at(slowest->first, "has a pending transaction");
  }
  return std::nullopt;
}

StreamStatus Tracker::status() const {
  const auto readers = std::ranges::count_if(
      listeners_, [](const std::weak_ptr<Listener>& each) { return !each.expired(); });
  return {.keyspace = keyspaces_.front().name,
          .readers = static_cast<std::size_t>(readers),
          .frontier = view_.has_value() ? view_->frontier : 0,
          .lag = executor_.now() - caught_up_at_.value_or(created_at_),
          .holdup = frontier_holdup()};
}

}  // namespace ostraka::changes
