#include "sim/check/internal/cycle_report.h"

#include "base/assert.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::check::internal {
namespace {

std::pair<Anomaly, std::string> classify(std::span<const Hop> cycle) {
  const auto count = [cycle](Link link) {
    return std::ranges::count(cycle, link, [](const Hop& hop) { return hop.edge.link; });
  };
  for (std::size_t i = 0; i < cycle.size(); ++i) {
    if (cycle[i].edge.link == Link::rw && cycle[(i + 1) % cycle.size()].edge.link == Link::rw) {
      return {Anomaly::g2_item, "in every order one of them has missed a write before it"};
    }
  }
  if (count(Link::rw) > 1) {
    return {Anomaly::g_nonadjacent, "transactions saw writes in orders that exclude each other"};
  }
  if (count(Link::rw) == 1 || count(Link::ww_implied) > 0) {
    return {Anomaly::g_single, "a transaction missed a write of one that comes before it"};
  }
  if (count(Link::wr) > 0) {
    return {Anomaly::g1c, "a transaction read from one that comes after it"};
  }
  return {Anomaly::g0, "a transaction wrote behind one that comes after it"};
}

class Reasons {
 public:
  Reasons(const Accesses& accesses, const HistoryFormatter& words)
      : accesses_(accesses), words_(words) {}

  [[nodiscard]] std::pair<DependencyKind, std::string> of(const Hop& hop) const {
    const Edge& edge = hop.edge;
    const Evidence& evidence = edge.evidence;
    if (edge.link == Link::real_time) {
      return {DependencyKind::real_time, ended_before(edge.from, edge.to)};
    }
    if (edge.link == Link::wr) {
      return {DependencyKind::wr,
              wrote(evidence.earlier) + ", and " + read(edge.to, evidence.earlier)};
    }
    if (edge.link == Link::rw) {
      return {DependencyKind::rw, read(edge.from, evidence.later) + ", before " +
                                      wrote(evidence.later) + witnessed(hop)};
    }
    const std::string order = wrote(evidence.earlier) + " before " + wrote(evidence.later);
    if (edge.link == Link::ww || evidence.first_witness != kNoIndex) {
      return {DependencyKind::ww, order + witnessed(hop)};
    }
    return {DependencyKind::ww, order + ", since " + read(edge.from, evidence.later) +
                                    ", a state from before that, and changed it"};
  }

 private:
  [[nodiscard]] std::string ended_before(Index first, Index second) const {
    return words_.name(first) + " ended before " + words_.name(second) + " began";
  }

  [[nodiscard]] std::string wrote(Index write) const {
    return words_.wrote(accesses_.writer(write), accesses_.touch_of(write).key,
                        accesses_.writes[write].value);
  }

  // What `transaction` did to the key of `write`.
  [[nodiscard]] const Touch& touch(Index transaction, Index write) const {
    const std::span<const Touch> touches = accesses_.touches_of(transaction);
    const auto found = std::ranges::find(touches, accesses_.touch_of(write).key, &Touch::key);
    OSTRAKA_ASSERT(found != touches.end(), "a dependency is between two that share a key");
    return *found;
  }

  [[nodiscard]] std::string read(Index transaction, Index write) const {
    const Touch& it = touch(transaction, write);
    OSTRAKA_ASSERT(it.read != nullptr, "the dependency rests on a read");
    return words_.read(transaction, it.key, it.read->seen);
  }

  // Explains the order of two register values that no read-then-write connects.
  [[nodiscard]] std::string witnessed(const Hop& hop) const {
    const Evidence& evidence = hop.edge.evidence;
    const Index first = evidence.first_witness;
    const Index second = evidence.second_witness;
    if (first == kNoIndex) {
      return "";
    }
    const auto had = [&](Index witness) {
      const Touch& it = touch(witness, evidence.later);
      const Index write = it.writes() ? it.last_write : it.found_write;
      return words_.name(witness) + (it.writes() ? " wrote " : " read ") +
             words_.value(accesses_.writes[write].value);
    };
    return " (there " + had(first) + " and " + had(second) + ", and " +
           (hop.needs_real_time ? ended_before(first, second)
                                : words_.name(second) + " saw a write of " + words_.name(first)) +
           ")";
  }

  const Accesses& accesses_;
  const HistoryFormatter& words_;
};

}  // namespace

IsolationReport report_cycle(std::span<const Hop> cycle, const Accesses& accesses,
                             const HistoryFormatter& words) {
  OSTRAKA_ASSERT(cycle.size() >= 2, "no transaction depends on itself");
  const Reasons reasons(accesses, words);
  std::vector<std::size_t> named;
  std::vector<Dependency> dependencies;
  for (const Hop& hop : cycle) {
    const Edge& edge = hop.edge;
    named.push_back(edge.from);
    if (edge.evidence.first_witness != kNoIndex) {
      named.push_back(edge.evidence.first_witness);
      named.push_back(edge.evidence.second_witness);
    }
    auto [kind, reason] = reasons.of(hop);
    dependencies.push_back(
        {.from = edge.from, .to = edge.to, .kind = kind, .reason = std::move(reason)});
  }
  auto [anomaly, reason] = classify(cycle);
  IsolationReport report = violation(anomaly, std::move(reason), std::move(named));
  report.needs_real_time = std::ranges::any_of(cycle, &Hop::needs_real_time);
  report.cycle = std::move(dependencies);
  return report;
}

}  // namespace ostraka::check::internal
