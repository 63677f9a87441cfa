#include "sim/workloads/etcd/etcd_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

namespace ostraka::sim::internal {
namespace {

using EtcdEvents = std::vector<etcd::Event>;
using EtcdKind = EtcdOperation::Kind;

std::string text_of_event(const etcd::Event& event) {
  return fmt::format("{} of {} at revision {}",
                     event.type == etcd::EventType::put ? "the put" : "the delete", event.kv.key,
                     event.kv.mod_revision);
}

std::string name_of_backup(const EtcdBackupRecord& backup) {
  return fmt::format("I-E4: the backup at revision {}", backup.content.revision);
}

// The snapshot must lie between the request for its timestamp and the reply.
std::string check_backup_revision(const EtcdHistory& history, const EtcdBackupRecord& backup) {
  const std::int64_t revision = backup.content.revision;
  if (revision < backup.floor) {
    return fmt::format("began after a client had seen revision {}", backup.floor);
  }
  if (history.log.empty() || revision > history.log.back().last()) {
    return "is beyond the change log";
  }
  for (std::size_t i = backup.operations_begun; i < history.operations.size(); ++i) {
    const EtcdOperation& later = history.operations[i];
    if (later.has_written && later.header_revision <= revision) {
      return fmt::format("has the later write of revision {}", later.header_revision);
    }
  }
  return {};
}

// A lease whose grant, renewal or end overlaps the choice of the timestamp may be in either state.
std::string check_backup_leases(const EtcdHistory& history, const EtcdBackupRecord& backup,
                                base::Duration slack) {
  std::map<std::int64_t, base::Duration> remaining;
  for (const etcd::LeaseRecord& lease : backup.content.leases) {
    const auto ttl = base::Duration::seconds(lease.granted_ttl);
    remaining[lease.id] = base::Duration::milliseconds(lease.remaining_ms);
    const auto granted = history.leases.find(lease.id);
    if ((lease.id > backup.last_lease && lease.id != kHeldLease) ||
        (granted != history.leases.end() && granted->second.seen_gone < backup.sent)) {
      return fmt::format("has lease {}, which did not exist", lease.id);
    }
    if (remaining[lease.id] > ttl ||
        (granted != history.leases.end() && granted->second.ttl != ttl)) {
      return fmt::format("has a wrong TTL for lease {}", lease.id);
    }
  }
  for (const etcd::KeyValue& kv : backup.content.kvs) {
    if (kv.lease != 0 && !remaining.contains(kv.lease)) {
      return fmt::format("lacks lease {} of the key {}", kv.lease, kv.key);
    }
  }
  for (const auto& [id, lease] : backup.known_leases) {
    const base::Duration due = lease.renewed + lease.ttl - slack - backup.returned;
    const bool is_renewed_later = history.leases.at(id).renewed > backup.returned;
    const auto found = remaining.find(id);
    if (found == remaining.end() ? due > base::Duration() || is_renewed_later
                                 : found->second < due) {
      return fmt::format("lacks lease {} or a part of its time", id);
    }
  }
  return {};
}

// Checks the observations that fall into one segment of the log.
class SegmentChecker {
 public:
  SegmentChecker(const EtcdHistory& history, const EtcdLogSegment& segment)
      : history_(history), segment_(segment) {
    for (const etcd::KeyValue& kv : segment.base) {
      versions_[kv.key][segment.base_revision] = kv;
    }
    for (const EtcdEvents& events : segment.revisions) {
      for (const etcd::Event& event : events) {
        versions_[event.kv.key][event.kv.mod_revision] =
            event.type == etcd::EventType::put ? std::optional(event.kv) : std::nullopt;
      }
    }
  }

  std::string check(base::Duration watch_delay) {
    std::string found;
    for (const EtcdOperation& operation : history_.operations) {
      if (found.empty() && operation.outcome == Outcome::ok) {
        found = check_operation(operation, watch_delay);
      }
    }
    for (std::int64_t at = segment_.base_revision + 1; found.empty() && at <= segment_.last();
         ++at) {
      if (!acknowledged_.contains(at) && !has_other_cause(at)) {
        found = fmt::format("I-E1: no request explains {}", text_of_event(events_at(at).front()));
      }
    }
    for (const EtcdWatchRecord& watch : history_.watches) {
      if (found.empty() && watch.first > segment_.base_revision && watch.first <= segment_.last()) {
        found = check_watch(watch);
      }
    }
    for (const EtcdBackupRecord& backup : history_.backups) {
      const std::int64_t revision = backup.content.revision;
      if (found.empty() && revision >= segment_.base_revision && revision <= segment_.last() &&
          backup.content.kvs != range_at({}, "\xff", revision)) {
        found = name_of_backup(backup) + " has other keys than the change log gives";
      }
    }
    return found;
  }

 private:
  [[nodiscard]] std::size_t index_of(std::int64_t revision) const {
    return static_cast<std::size_t>(revision - segment_.base_revision - 1);
  }
  [[nodiscard]] const EtcdEvents& events_at(std::int64_t revision) const {
    return segment_.revisions[index_of(revision)];
  }

  // An empty `end` selects one key.
  [[nodiscard]] std::vector<etcd::KeyValue> range_at(const std::string& key, const std::string& end,
                                                     std::int64_t revision) const {
    std::vector<etcd::KeyValue> kvs;
    for (auto at = versions_.lower_bound(key);
         at != versions_.end() && (at->first == key || at->first < end); ++at) {
      const auto after = at->second.upper_bound(revision);
      if (after != at->second.begin() && std::prev(after)->second.has_value()) {
        kvs.push_back(*std::prev(after)->second);
      }
    }
    return kvs;
  }

  [[nodiscard]] etcd::Event put_at(const std::string& key, const EtcdOperation& operation,
                                   std::int64_t revision) const {
    const std::vector<etcd::KeyValue> old = range_at(key, {}, revision - 1);
    return {.kv = {.key = key,
                   .create_revision = old.empty() ? revision : old[0].create_revision,
                   .mod_revision = revision,
                   .version = old.empty() ? 1 : old[0].version + 1,
                   .value = operation.value,
                   .lease = operation.lease},
            .prev_kv = old.empty() ? std::nullopt : std::optional(old[0])};
  }

  // The model: the events of the operation if it runs after `revision - 1`.
  [[nodiscard]] EtcdEvents effect_of(const EtcdOperation& operation, std::int64_t revision) const {
    EtcdEvents events;
    if (operation.kind == EtcdKind::put) {
      events.push_back(put_at(operation.key, operation, revision));
    } else if (operation.kind == EtcdKind::remove) {
      for (const etcd::KeyValue& kv : range_at(operation.key, operation.end, revision - 1)) {
        events.push_back({.type = etcd::EventType::remove,
                          .kv = {.key = kv.key, .mod_revision = revision},
                          .prev_kv = kv});
      }
    } else if (operation.kind == EtcdKind::swap) {
      const std::vector<etcd::KeyValue> old = range_at(operation.key, {}, revision - 1);
      if ((old.empty() ? 0 : old[0].mod_revision) == operation.revision) {
        events = {put_at(operation.key, operation, revision),
                  put_at(operation.end, operation, revision)};
      }
    }
    return events;
  }

  std::string check_operation(const EtcdOperation& operation, base::Duration watch_delay) {
    const std::int64_t revision = operation.header_revision;
    const std::int64_t before = operation.has_written ? revision - 1 : revision;
    const std::string name =
        fmt::format("I-E1: the {} of {} at revision {}", operation.has_written ? "write" : "read",
                    operation.key, revision);
    if (before < operation.floor) {
      return fmt::format("{} began after a client had seen revision {}", name, operation.floor);
    }
    const bool reads_past = operation.kind == EtcdKind::read && operation.revision != 0;
    const std::int64_t read_at = reads_past ? operation.revision : before;
    if (read_at < segment_.base_revision || revision > segment_.last()) {
      return {};
    }
    const EtcdEvents effect = effect_of(operation, before + 1);
    if (effect != (operation.has_written ? events_at(revision) : EtcdEvents())) {
      return name + " does not match the change log";
    }
    const bool is_swap = operation.kind == EtcdKind::swap;
    if (!(is_swap && operation.has_written) &&
        operation.kvs != range_at(operation.key, is_swap ? "" : operation.end, read_at)) {
      return name + " returned keys that the change log does not explain";
    }
    if (!operation.has_written) {
      return {};
    }
    if (!acknowledged_.insert(revision).second) {
      return name + " shares its revision with another write";
    }
    const base::Duration delay = segment_.arrivals[index_of(revision)] - operation.returned;
    return watch_delay > base::Duration() && delay > watch_delay
               ? fmt::format("I-E2: revision {} reached a watch {} ms after its acknowledgement",
                             revision, delay.as_milliseconds())
               : std::string();
  }

  // The end of a lease, or a write without an answer. A value is written at most once.
  bool has_other_cause(std::int64_t revision) {
    const EtcdEvents& events = events_at(revision);
    const etcd::Event& first = events.front();
    if (events.size() == 1 && first.type == etcd::EventType::remove && first.prev_kv.has_value() &&
        first.prev_kv->lease != 0) {
      return true;
    }
    return std::ranges::any_of(history_.operations, [&](const EtcdOperation& operation) {
      return operation.outcome == Outcome::unknown && operation.floor < revision &&
             effect_of(operation, revision) == events &&
             (operation.kind == EtcdKind::remove || values_.insert(operation.value).second);
    });
  }

  [[nodiscard]] EtcdEvents expected_by(const EtcdWatchRecord& watch) const {
    const etcd::WatchCreateRequest& request = watch.request;
    // The watch may have ended long before the segment.
    const std::int64_t claimed = watch.claims.empty() ? 0 : watch.claims.back().revision;
    EtcdEvents expected;
    for (std::int64_t at = watch.first;
         at <= segment_.last() && (at <= claimed || expected.size() < watch.events.size()); ++at) {
      for (const etcd::Event& event : events_at(at)) {
        const etcd::FilterType filter = event.type == etcd::EventType::put
                                            ? etcd::FilterType::no_put
                                            : etcd::FilterType::no_delete;
        const std::string& key = event.kv.key;
        if ((key == request.key || (key > request.key && key < request.range_end)) &&
            std::ranges::count(request.filters, filter) == 0) {
          expected.push_back(event);
        }
      }
    }
    return expected;
  }

  [[nodiscard]] std::string check_watch(const EtcdWatchRecord& watch) const {
    const std::string name =
        fmt::format("I-E2: a watch of {} from revision {}", watch.request.key, watch.first);
    EtcdEvents expected = expected_by(watch);
    for (std::size_t i = 0; i < watch.events.size(); ++i) {
      const etcd::Event& event = watch.events[i];
      if (i == expected.size()) {
        if (event.kv.mod_revision > segment_.last()) {
          break;
        }
        return fmt::format("{} got {}, which is not due", name, text_of_event(event));
      }
      // The previous value of an event at the compacted revision is gone.
      if (!watch.request.prev_kv ||
          (!event.prev_kv.has_value() && event.kv.mod_revision <= history_.compaction_asked)) {
        expected[i].prev_kv.reset();
      }
      if (event != expected[i]) {
        return fmt::format("{} got {} in place of {}", name, text_of_event(event),
                           text_of_event(expected[i]));
      }
    }
    for (const EtcdWatchRecord::Claim& claim : watch.claims) {
      if (claim.events < expected.size() &&
          expected[claim.events].kv.mod_revision <= claim.revision) {
        return fmt::format("{} was told of progress to revision {} without {}", name,
                           claim.revision, text_of_event(expected[claim.events]));
      }
    }
    return {};
  }

  const EtcdHistory& history_;
  const EtcdLogSegment& segment_;
  std::map<std::string, std::map<std::int64_t, std::optional<etcd::KeyValue>>> versions_;
  std::set<std::int64_t> acknowledged_;
  std::set<std::string> values_;  // of the unanswered writes that have taken effect
};

}  // namespace

std::string check_etcd_history(const EtcdHistory& history, const EtcdTolerances& tolerances) {
  for (const EtcdLogSegment& segment : history.log) {
    if (std::string found = SegmentChecker(history, segment).check(tolerances.watch_delay);
        !found.empty()) {
      return found;
    }
  }
  for (const auto& [id, lease] : history.leases) {
    if (lease.seen_gone < lease.renewed + lease.ttl - tolerances.lease_slack) {
      return fmt::format("I-E3: lease {} with a TTL of {} ms was gone {} ms after a renewal", id,
                         lease.ttl.as_milliseconds(),
                         (lease.seen_gone - lease.renewed).as_milliseconds());
    }
  }
  for (const EtcdBackupRecord& backup : history.backups) {
    for (const std::string& found :
         {check_backup_revision(history, backup),
          check_backup_leases(history, backup, tolerances.lease_slack)}) {
      if (!found.empty()) {
        return name_of_backup(backup) + " " + found;
      }
    }
  }
  return {};
}

}  // namespace ostraka::sim::internal
