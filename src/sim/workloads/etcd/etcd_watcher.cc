#include "sim/workloads/etcd/etcd_watcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::sim::internal {
namespace {

// A watcher that hears nothing for this long checks its node, which may have lost power.
constexpr base::Duration kWatchSilenceMax = base::Duration::seconds(1);
// Unsafe recovery raises the revision by more than this.
constexpr std::int64_t kRevisionJumpMin = 100'000'000;

}  // namespace

EtcdWatcher::EtcdWatcher(World& world, EtcdHistory& history, std::string host, bool is_auditor)
    : world_(world),
      history_(history),
      prng_(world.prng().next()),
      client_(world, std::move(host), prng_.next()),
      is_auditor_(is_auditor),
      request_{.key = kEtcdKeysBegin, .range_end = kEtcdKeysEnd, .prev_kv = true},
      needs_base_(is_auditor) {}

void EtcdWatcher::start() {
  client_.executor().run_at(world_.now(), [this] { tick(); });
}

void EtcdWatcher::tick() {
  if (is_finished()) {
    client_.disconnect();
    return;
  }
  const base::Instant now = world_.now();
  client_.executor().run_at(now + base::Duration::milliseconds(prng_.between(20, 300)),
                            [this] { tick(); });
  const bool is_restless = !is_auditor_ && !is_calm_;
  if (is_restless && prng_.chance(1, 30)) {
    paused_until_ = now + base::Duration::milliseconds(prng_.between(200, 2500));
  }
  if (needs_base_) {
    read_base();
  } else if (stream_ == 0) {
    if (is_restless && prng_.chance(1, 2)) {
      draw_watch();
    }
    open();
  } else if (is_restless && now >= paused_until_ && prng_.chance(1, 8)) {
    client_.disconnect();
  } else if (now - heard_ > kWatchSilenceMax && !std::exchange(is_calling_, true)) {
    client_.call(kEtcdRangePath, etcd::encode(etcd::RangeRequest{.key = kEtcdKeysBegin}),
                 [this](const gateway::grpc::Status&, base::ByteView) {
                   is_calling_ = false;
                   heard_ = world_.now();
                 });
  }
  client_.set_paused(stream_, now < paused_until_);
  maybe_request_progress();
}

void EtcdWatcher::maybe_request_progress() {
  if (!is_auditor_ && prng_.chance(1, 2)) {
    client_.send(stream_,
                 etcd::encode(etcd::WatchRequest{.request = etcd::WatchProgressRequest()}));
  }
}

void EtcdWatcher::read_base() {
  if (std::exchange(is_calling_, true)) {
    return;
  }
  const etcd::RangeRequest all{.key = kEtcdKeysBegin, .range_end = kEtcdKeysEnd};
  client_.call(kEtcdRangePath, etcd::encode(all),
               [this](const gateway::grpc::Status& status, base::ByteView body) {
                 is_calling_ = false;
                 if (status.code == gateway::grpc::Code::ok) {
                   etcd::RangeResponse keys = etcd::decode<etcd::RangeResponse>(body).value();
                   history_.log.push_back(
                       {.base_revision = keys.header.revision, .base = std::move(keys.kvs)});
                   generation_ = keys.header.raft_term;
                   request_.start_revision = keys.header.revision + 1;
                   needs_base_ = false;
                 }
               });
}

void EtcdWatcher::draw_watch() {
  request_ = {.key = kEtcdKeysBegin,
              .range_end = kEtcdKeysEnd,
              .progress_notify = prng_.chance(1, 2),
              .prev_kv = prng_.chance(1, 2)};
  if (prng_.chance(1, 3)) {
    request_.key += std::to_string(prng_.below(4));
    request_.range_end = prng_.chance(1, 2) ? "" : "k5";
  }
  if (prng_.chance(1, 5)) {
    request_.filters = {prng_.chance(1, 2) ? etcd::FilterType::no_put
                                           : etcd::FilterType::no_delete};
  }
  if (prng_.chance(1, 2)) {
    request_.start_revision = history_.compacted;
  } else if (prng_.chance(1, 2)) {
    request_.start_revision =
        std::max<std::int64_t>(history_.highest_seen - prng_.between(0, 50), 0);
  }
}

void EtcdWatcher::open() {
  record_ = history_.watches.size();
  history_.watches.push_back({.request = request_, .first = request_.start_revision});
  floor_ = history_.highest_seen;
  heard_ = world_.now();
  stream_ = client_.open(
      "/etcdserverpb.Watch/Watch", etcd::encode(etcd::WatchRequest{.request = request_}),
      [this](base::ByteView message) {
        on_response(etcd::decode<etcd::WatchResponse>(message).value());
      },
      [this](const gateway::grpc::Status&) { stream_ = 0; });
}

void EtcdWatcher::on_response(const etcd::WatchResponse& response) {
  EtcdWatchRecord& record = history_.watches[record_];
  const std::int64_t revision = response.header.revision;
  heard_ = world_.now();
  history_.highest_seen = std::max(history_.highest_seen, revision);
  if (response.canceled) {
    on_compacted(response);
    return;
  }
  if (response.created) {
    if (revision < floor_) {
      world_.fail(fmt::format("I-E2: a watch was created at revision {} after a client had seen {}",
                              revision, floor_));
    }
    record.first = request_.start_revision = record.first == 0 ? revision + 1 : record.first;
    maybe_request_progress();  // while the watch may still be catching up
    return;
  }
  if (revision < request_.start_revision - 1) {
    world_.fail(fmt::format("I-E2: a watch that had reached revision {} was taken back to {}",
                            request_.start_revision - 1, revision));
  }
  std::int64_t last = 0;
  for (const etcd::Event& event : response.events) {
    if (is_auditor_) {
      audit(event, event.kv.mod_revision == last);
    } else if (event.type == etcd::EventType::remove &&
               event.kv.mod_revision == history_.compacted) {
      world_.mark("etcd_delete_at_compaction");
    }
    record.events.push_back(event);
    last = event.kv.mod_revision;
  }
  record.claims.push_back({.revision = revision, .events = record.events.size()});
  request_.start_revision = (response.events.empty() ? revision : last) + 1;
  if (response.events.empty()) {
    world_.mark("etcd_progress");
  }
}

void EtcdWatcher::on_compacted(const etcd::WatchResponse& response) {
  const std::int64_t compacted = response.compact_revision;
  const bool has_jumped =
      compacted > kRevisionJumpMin && (!is_auditor_ || response.header.raft_term > generation_);
  // No client compacts what the auditor has not seen.
  if (compacted <= request_.start_revision ||
      (!has_jumped && (is_auditor_ || compacted > history_.compaction_asked))) {
    world_.fail(fmt::format("I-E2: a watch at revision {} was canceled as compacted at {}: '{}'",
                            request_.start_revision, compacted, response.cancel_reason));
  }
  world_.mark(is_auditor_ ? "etcd_revision_jump" : "etcd_watch_compacted");
  request_.start_revision = compacted;
  needs_base_ = is_auditor_;
  client_.disconnect();
}

void EtcdWatcher::audit(const etcd::Event& event, bool continues_revision) {
  EtcdLogSegment& segment = history_.log.back();
  if (!continues_revision) {
    if (event.kv.mod_revision != segment.last() + 1) {
      world_.fail(fmt::format("I-E2: a watch of all keys got revision {} after revision {}",
                              event.kv.mod_revision, segment.last()));
    }
    segment.revisions.emplace_back();
    segment.arrivals.push_back(world_.now());
  }
  segment.revisions.back().push_back(event);
  if (event.type == etcd::EventType::remove && event.prev_kv.has_value()) {
    if (const auto lease = history_.leases.find(event.prev_kv->lease);
        lease != history_.leases.end()) {
      lease->second.seen_gone = std::min(lease->second.seen_gone, world_.now());
      world_.mark("etcd_lease_expired");
    }
  }
}

}  // namespace ostraka::sim::internal
