#include "sim/check/transactions.h"

#include "base/assert.h"
#include "sim/check/internal/accesses.h"
#include "sim/check/internal/cycle_report.h"
#include "sim/check/internal/cycles.h"
#include "sim/check/internal/dependencies.h"
#include "sim/check/internal/graph.h"
#include "sim/check/internal/history_formatter.h"
#include "sim/check/internal/reads.h"

#include <array>
#include <utility>

namespace ostraka::check {
namespace {

using internal::Shape;

// Keeps the numbers of writes, edges and twice the nodes within 32 bits.
constexpr std::uint64_t kBudgetMax = 600'000'000;

std::uint64_t steps_to_read(std::span<const Transaction> history) {
  std::uint64_t steps = history.size();
  for (const Transaction& transaction : history) {
    for (const MicroOperation& operation : transaction.operations) {
      steps += 1 + operation.seen.size();
    }
  }
  return steps;
}

// Returns a cycle of the narrowest shape, because the most levels forbid that anomaly.
std::vector<internal::Hop> forbidden_cycle(Isolation level, const internal::Graph& graph) {
  const internal::CycleFinder finder(graph);
  const Shape widest = level == Isolation::snapshot ? Shape::rw_nonadjacent : Shape::any;
  if (!finder.has_cycle(widest, level == Isolation::strict_serializable)) {
    return {};
  }
  const bool with_real_time = !finder.has_cycle(widest, false);
  for (const Shape shape : {Shape::writes, Shape::flow, Shape::rw_nonadjacent}) {
    if (auto cycle = finder.short_cycle(shape, with_real_time); !cycle.empty()) {
      return cycle;
    }
  }
  return finder.short_cycle(widest, with_real_time);
}

IsolationReport over_budget(const IsolationBudget& budget) {
  return internal::undecided("the history needs more than " + std::to_string(budget.steps_max) +
                             " steps or " + std::to_string(budget.dependencies_max) +
                             " dependencies");
}

}  // namespace

IsolationReport check_isolation(Isolation level, std::span<const Transaction> history,
                                const Spelling& spelling, const IsolationBudget& budget) {
  OSTRAKA_ASSERT(budget.steps_max <= kBudgetMax, "indexes have 32 bits");
  OSTRAKA_ASSERT(budget.dependencies_max <= kBudgetMax, "indexes have 32 bits");
  internal::Graph graph(history.size(), budget);
  if (!graph.spend(steps_to_read(history))) {
    return over_budget(budget);
  }
  const internal::HistoryFormatter words(history, spelling);
  internal::Accesses accesses;
  if (internal::Finding finding = internal::index_accesses(history, words, accesses)) {
    return std::move(*finding);
  }
  if (internal::Finding finding = internal::resolve_reads(history, words, accesses)) {
    return std::move(*finding);
  }
  internal::add_dependencies(level, history, accesses, graph);
  if (const auto cycle = forbidden_cycle(level, graph); !cycle.empty()) {
    return internal::report_cycle(cycle, accesses, words);
  }
  return graph.is_over_budget() ? over_budget(budget) : IsolationReport{};
}

std::string anomaly_name(const IsolationReport& report) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"", "internal", "garbage-read", "duplicate-element", "G1a", "G1b", "incompatible-order",
       "lost-update", "G0", "G1c", "G-single", "G-nonadjacent", "G2-item"});
  static_assert(kNames.size() == std::to_underlying(Anomaly::g2_item) + 1);
  return std::string(kNames[std::to_underlying(report.anomaly)]) +
         (report.needs_real_time ? "-realtime" : "");
}

std::string_view dependency_name(DependencyKind kind) {
  static constexpr auto kNames = std::to_array<std::string_view>({"ww", "wr", "rw", "realtime"});
  static_assert(kNames.size() == std::to_underlying(DependencyKind::real_time) + 1);
  return kNames[std::to_underlying(kind)];
}

std::string explain(const IsolationReport& report, std::span<const Transaction> history,
                    const Spelling& spelling) {
  if (report.verdict == Verdict::valid) {
    return "";
  }
  const internal::HistoryFormatter words(history, spelling);
  std::string text = (report.verdict == Verdict::invalid ? anomaly_name(report) + ": " : "") +
                     report.reason + "\n";
  for (const std::size_t index : report.transactions) {
    text += "  " + words.whole(index) + "\n";
  }
  for (const Dependency& dependency : report.cycle) {
    text += "  " + words.name(dependency.from) + " before " + words.name(dependency.to) + " (" +
            std::string(dependency_name(dependency.kind)) + "): " + dependency.reason + "\n";
  }
  return text;
}

}  // namespace ostraka::check
