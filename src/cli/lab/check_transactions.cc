#include "cli/lab/check_transactions.h"

#include "cli/commands.h"
#include "cli/lab/transactions_jsonl.h"
#include "sim/check/stale_reads.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <string>

namespace ostraka::cli {
namespace {

constexpr std::string_view kConsistentPrefix = "consistent-prefix";

// Transactions are identified by the line numbers of their invocations.
std::string verdict_as_json(const check::IsolationReport& report,
                            const RecordedTransactions& history, const std::string& level) {
  const auto line = [&history](std::size_t index) { return history.transactions[index].line; };
  nlohmann::json out{{"valid", report.verdict == check::Verdict::valid},
                     {"level", level},
                     {"transactions", history.transactions.size()}};
  if (report.verdict != check::Verdict::valid) {
    out["decided"] = report.verdict == check::Verdict::invalid;
    out["reason"] = report.reason;
  }
  if (report.verdict == check::Verdict::invalid) {
    out["anomaly"] = check::anomaly_name(report);
    for (const std::size_t index : report.transactions) {
      out["lines"].push_back(line(index));
    }
    out["cycle"] = nlohmann::json::array();
    for (const check::Dependency& dependency : report.cycle) {
      out["cycle"].push_back({{"from", line(dependency.from)},
                              {"to", line(dependency.to)},
                              {"kind", check::dependency_name(dependency.kind)},
                              {"reason", dependency.reason}});
    }
  }
  return out.dump() + "\n";
}

std::string verdict_as_text(const check::IsolationReport& report,
                            const RecordedTransactions& history, const std::string& level) {
  if (report.verdict == check::Verdict::undecided) {
    return "undecided: " + report.reason + " (counts as a failure)\n";
  }
  if (report.verdict == check::Verdict::invalid) {
    return "invalid: " + check::explain(report, history.transactions, history.spelling);
  }
  // Print the counts, so that a run without commits does not look like evidence of correctness.
  const auto count = [&history](check::Outcome outcome) {
    return std::ranges::count(history.transactions, outcome, &check::Transaction::outcome);
  };
  return fmt::format(
      "valid: {} transactions ({} ok, {} failed, {} unknown) show no anomaly at level {}\n",
      history.transactions.size(), count(check::Outcome::ok), count(check::Outcome::failed),
      count(check::Outcome::unknown), level);
}

}  // namespace

std::optional<check::Isolation> isolation_named(std::string_view level) {
  if (level == "snapshot") {
    return check::Isolation::snapshot;
  }
  if (level == "serializable") {
    return check::Isolation::serializable;
  }
  if (level == "strict-serializable" || level == kConsistentPrefix) {
    return check::Isolation::strict_serializable;
  }
  return std::nullopt;
}

int check_transactions(check::Isolation level, const CheckArguments& arguments) {
  if (arguments.model != CheckArguments{}.model) {
    print_error(
        "check: --model applies only to --level linearizable; transaction histories determine "
        "which keys are lists and which are registers");
    return kExitUsage;
  }
  base::Result<RecordedTransactions> history = read_transactions(arguments.file);
  if (!history.has_value()) {
    print_error("check: " + arguments.file + ": " + history.error().context);
    return kExitUsage;
  }
  if (history->transactions.empty()) {
    return refuse_empty_history(arguments);
  }
  if (arguments.level == kConsistentPrefix) {
    check::allow_any_prefix(history->transactions);
  }
  const check::IsolationReport report =
      check::check_isolation(level, history->transactions, history->spelling);
  const auto put = arguments.json ? verdict_as_json : verdict_as_text;
  std::printf("%s", put(report, *history, arguments.level).c_str());
  return report.verdict == check::Verdict::valid ? kExitOk : kExitFailed;
}

}  // namespace ostraka::cli
