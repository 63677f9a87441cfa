#include "leaderless/internal/beats.h"

#include "base/planted_bug.h"
#include "leaderless/internal/hand_off.h"
#include "model/shard.h"

#include <algorithm>
#include <set>
#include <string>

namespace ostraka::leaderless {

void Beats::send() {
  context_.liveness.on_own_beat();
  // Trees have only what is durable: a stray may wait behind a disk that hangs.
  const bool hangs = syncs_.hangs(context_.now(), context_.shelf.last(), context_.shelf.durable());
  const bool is_known = context_.shelf.write_out().has_value() && !hangs;
  std::string reports;
  for (const auto& [id, keyspace] : context_.keyspaces) {
    const bool has_strays = !is_known || partitions_with_strays(context_, keyspace) > 0;
    const Message report{.kind = Kind::report,
                         .keyspace = id,
                         .epoch = keyspace.epoch(),
                         .number = (has_been_filled(keyspace) ? kReportFilled : 0) |
                                   (has_strays ? kReportStrays : 0) |
                                   (keyspace.is_listed ? kReportListed : 0)};
    append_message(reports, report);
    on_report(context_.self(), report);
  }
  std::string wall;
  base::Writer(wall).i64(context_.wall_ms());
  for (const model::Member& member : context_.environment.host.members()) {
    if (member.id == context_.self()) {
      continue;
    }
    std::string frame;
    const bool hears = context_.liveness.hears(member.id);
    append_message(frame, {.kind = Kind::beat, .number = hears ? kBeatHears : 0, .body = wall});
    // Not behind bulk data. A lost one is followed by the next.
    static_cast<void>(context_.environment.transport.send_frame(
        member.id, peer::Channel::control, peer::FrameType::leaderless, model::kHomeShard,
        frame + reports));
    for (const auto& [id, keyspace] : context_.keyspaces) {
      teach(member.id, keyspace);
    }
  }
}

void Beats::teach(model::NodeId node, const Keyspace& keyspace) {
  const auto report = keyspace.reports.find(node);
  if (node != context_.self() && context_.liveness.is_live(node) &&
      (report == keyspace.reports.end() || report->second.epoch < keyspace.epoch())) {
    context_.send(node, keyspace, {.kind = Kind::define, .body = encode(keyspace.definition)});
  }
}

bool Beats::has_been_filled(const Keyspace& keyspace) const {
  if (!keyspace.definition.layout.is_changing() ||
      planted(base::PlantedBug::leaderless_old_owners_only)) {
    return true;
  }
  std::set<model::NodeId> taken_from;
  for (const auto& [node, at] : keyspace.compared_at) {
    taken_from.insert(node);
  }
  return context_.shelf.durable() >= std::max(keyspace.taken, keyspace.defined) &&
         is_filled(keyspace.definition, keyspace.owners, context_.self(), taken_from);
}

void Beats::on_beat(model::NodeId from, const Message& beat) {
  context_.liveness.on_told(from, beat.number == kBeatHears);
  const std::int64_t theirs_ms = base::Reader(beat.body).i64();
  const std::int64_t apart_ms_max = context_.options.actor_age.as_milliseconds() / 2;
  has_far_clock_[from] = theirs_ms < context_.wall_ms() - apart_ms_max ||
                         theirs_ms > context_.wall_ms() + apart_ms_max;
}

void Beats::on_report(model::NodeId from, const Message& report) {
  Keyspace* const keyspace = context_.find(report.keyspace);
  if (keyspace == nullptr) {
    return;
  }
  const base::Instant now = context_.now();
  Report& known = keyspace->reports[from];
  const bool is_calm = report.epoch == keyspace->epoch() && (report.number & kReportStrays) == 0 &&
                       !has_far_clock_[from];
  const bool goes_on = now - known.at <= kReportsApartMax;
  known = {.epoch = report.epoch,
           .flags = report.number,
           .at = now,
           .calm_since = !is_calm  ? base::Instant::never()
                         : goes_on ? std::min(known.calm_since, now)
                                   : now};
}

}  // namespace ostraka::leaderless
