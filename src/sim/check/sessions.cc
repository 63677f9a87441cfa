#include "sim/check/sessions.h"

#include "sim/check/internal/precedence.h"
#include "sim/check/internal/session_events.h"
#include "sim/check/internal/total_order.h"

#include <algorithm>
#include <array>
#include <map>
#include <unordered_map>
#include <utility>

namespace ostraka::check {
namespace session {
namespace {

// Indexed by enumerator value.
constexpr std::array<std::string_view, 7> kLevelNames{
    "sequential",          "causal",  "read-your-writes", "monotonic-reads", "monotonic-writes",
    "writes-follow-reads", "eventual"};
struct AnomalyText {
  std::string_view name;
  std::string_view text;
};
constexpr std::array kAnomalyTexts{
    AnomalyText{"none", ""},
    AnomalyText{"thin-air-read", "a read returned what nobody wrote, or a write that failed"},
    AnomalyText{"cyclic-causality", "a read returned a write that follows from it"},
    AnomalyText{"initial-read", "a read found nothing, though it had to know of a write"},
    AnomalyText{"overwritten-read", "a read returned a value, and had to know of a later one"},
    AnomalyText{"cyclic-conflict", "the reads need the writes in orders that exclude each other"},
    AnomalyText{"no-single-order", "no one order of all operations explains these reads"},
    AnomalyText{"divergence", "final reads of a key differ"},
    AnomalyText{"lost-write", "a final read found nothing of a key that was written"}};

// Graph nodes, including the end nodes of values, must fit into 32 bits.
constexpr std::size_t kEventsMax = std::size_t{1} << 30U;
// The approximate cost of numbering one event, in budget steps.
constexpr std::uint64_t kStepsOfEvent = 64;

std::unexpected<base::Error> unfit(const Operation& operation, const std::string& what) {
  return base::fail(base::ErrorCode::invalid_argument,
                    "line " + std::to_string(operation.line) + ": " + what);
}

SessionReport report_of(SessionAnomaly anomaly, std::vector<Operation> operations) {
  std::ranges::sort(operations, {}, &Operation::line);
  return {.verdict = Verdict::invalid, .anomaly = anomaly, .operations = std::move(operations)};
}

struct Traced {
  std::vector<Event> events;
  const Operation* from_thin_air = nullptr;  // if set, the events are meaningless
};

base::Result<Traced> trace_reads(std::span<const Operation> history) {
  Traced traced;
  std::unordered_map<std::string_view, std::uint32_t> numbers;
  for (const Operation& operation : history) {
    if (operation.function != Function::read && operation.function != Function::write) {
      return unfit(operation, "this level is of reads and writes only");
    }
    if (operation.function == Function::write || !operation.unknown) {
      const auto key =
          numbers.try_emplace(operation.key, static_cast<std::uint32_t>(numbers.size()));
      traced.events.push_back({.operation = &operation, .key = key.first->second});
    }
  }
  std::ranges::sort(traced.events, {}, [&history](const Event& event) {
    return std::pair(event.operation->line, event.operation - history.data());
  });
  const auto name_of_value = [](const Event& event, ValueId value) {
    return std::uint64_t{event.key} << 32U | value;
  };
  std::unordered_map<std::uint64_t, Node> writers;
  for (Node node = 0; node < traced.events.size(); ++node) {
    Event& event = traced.events[node];
    if (!event.is_write()) {
      continue;
    }
    event.source = node;
    if (event.operation->argument == kAbsent ||
        !writers.emplace(name_of_value(event, event.operation->argument), node).second) {
      return unfit(*event.operation,
                   "each write needs a value of its own, other than null: that is how a read "
                   "tells which one it saw");
    }
  }
  for (Event& event : traced.events) {
    if (event.is_write() || event.operation->observed == kAbsent) {
      continue;
    }
    const auto writer = writers.find(name_of_value(event, event.operation->observed));
    if (writer == writers.end()) {
      traced.from_thin_air = event.operation;
      break;
    }
    event.source = writer->second;
  }
  return traced;
}

Finding check_causal_order(SessionLevel level, const Events& events, Meter& meter) {
  Precedence order(events, 0, meter);
  Finding finding = order.settle(SessionAnomaly::cyclic_causality);
  finding = finding.is_valid() ? order_known_writes(level, events, order, meter) : finding;
  return finding.is_valid() && order.inferred() > 0 ? order.settle(SessionAnomaly::cyclic_conflict)
                                                    : finding;
}

Finding judge(SessionLevel level, const Events& events, Meter& meter) {
  const Finding finding = check_causal_order(level, events, meter);
  return finding.is_valid() && level == SessionLevel::sequential ? find_total_order(events, meter)
                                                                 : finding;
}

// Removes ever smaller runs of events while the rest stays invalid. Any part of a valid history is
// valid, so one pass over single events gives a minimal result.
SessionReport shrink(SessionLevel level, Events events, SessionAnomaly anomaly, Meter meter) {
  for (std::size_t run = events.all.size() / 2; run > 0;
       run = std::min(run, events.all.size()) / 2) {
    for (std::size_t first = 0;
         first < events.all.size() && meter.spend(kStepsOfEvent * events.all.size());) {
      Events fewer = without(events, first, std::min(first + run, events.all.size()));
      const Finding finding = judge(level, fewer, meter);
      if (finding.verdict != Verdict::invalid) {
        first += run;
        continue;
      }
      // Reads before the run may have been removed with it.
      const std::size_t gone = events.all.size() - fewer.all.size();
      first -= std::min(first, gone - std::min(gone, run));
      events = std::move(fewer);
      anomaly = finding.anomaly;
    }
  }
  std::vector<Operation> operations;
  operations.reserve(events.all.size());
  for (const Event& event : events.all) {
    operations.push_back(*event.operation);
  }
  return report_of(anomaly, std::move(operations));
}

struct KeyEnd {
  const Operation* answered_write = nullptr;
  const Event* final_read = nullptr;
};

base::Result<SessionReport> check_convergence(const std::vector<Event>& events) {
  std::map<std::uint32_t, KeyEnd> keys;
  const auto with_sources = [&events](const Event& one, const Event& other) {
    std::vector<Operation> shown{*one.operation, *other.operation};
    for (const Node source : {one.source, other.source}) {
      if (source != kInitial) {
        shown.push_back(*events[source].operation);
      }
    }
    return shown;
  };
  for (const Event& event : events) {
    KeyEnd& key = keys[event.key];
    if (event.is_write() && key.final_read != nullptr) {
      return unfit(*event.operation, "a write behind a final read of its key");
    }
    if (event.is_write()) {
      key.answered_write = event.is_answered() ? event.operation : key.answered_write;
    } else if (!event.operation->is_final) {
      continue;
    } else if (event.source == kInitial && key.answered_write != nullptr) {
      return report_of(SessionAnomaly::lost_write, {*key.answered_write, *event.operation});
    } else if (key.final_read != nullptr && key.final_read->source != event.source) {
      return report_of(SessionAnomaly::divergence, with_sources(*key.final_read, event));
    } else {
      key.final_read = &event;
    }
  }
  for (const auto& [number, key] : keys) {
    if (key.answered_write != nullptr && key.final_read == nullptr) {
      return SessionReport{.verdict = Verdict::undecided,
                           .reason = "key '" + key.answered_write->key + "' has no final read"};
    }
  }
  return SessionReport();
}

}  // namespace
}  // namespace session

std::string_view name_of(SessionLevel level) {
  return session::kLevelNames.at(static_cast<std::size_t>(level));
}

std::optional<SessionLevel> session_level_named(std::string_view name) {
  const auto* const known = std::ranges::find(session::kLevelNames, name);
  if (known == session::kLevelNames.end()) {
    return std::nullopt;
  }
  return static_cast<SessionLevel>(known - session::kLevelNames.begin());
}

std::string_view name_of(SessionAnomaly anomaly) {
  return session::kAnomalyTexts.at(static_cast<std::size_t>(anomaly)).name;
}

std::string_view text_of(SessionAnomaly anomaly) {
  return session::kAnomalyTexts.at(static_cast<std::size_t>(anomaly)).text;
}

base::Result<SessionReport> check_sessions(SessionLevel level, std::span<const Operation> history,
                                           const SessionBudget& budget) {
  SessionReport out_of_budget{.verdict = Verdict::undecided,
                              .reason = "the history needs more time or memory than the budget"};
  if (history.size() > session::kEventsMax) {
    return out_of_budget;
  }
  OSTRAKA_ASSIGN(session::Traced traced, session::trace_reads(history));
  if (traced.from_thin_air != nullptr) {
    return session::report_of(SessionAnomaly::thin_air_read, {*traced.from_thin_air});
  }
  if (level == SessionLevel::eventual) {
    return session::check_convergence(traced.events);
  }
  session::Events events = session::number_events(std::move(traced.events));
  session::Meter meter{.budget = budget};
  const session::Finding finding = session::judge(level, events, meter);
  SessionReport report;
  if (finding.verdict == Verdict::invalid) {
    report = session::shrink(level, std::move(events), finding.anomaly, {.budget = budget});
  } else if (finding.verdict == Verdict::undecided) {
    report = std::move(out_of_budget);
  }
  report.steps = meter.steps;
  return report;
}

}  // namespace ostraka::check
