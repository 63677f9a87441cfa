#include "cli/lab/check_sessions.h"

#include "cli/lab/commands.h"
#include "cli/lab/history_jsonl.h"
#include "cli/laboratory.h"

#include <nlohmann/json.hpp>

#include <cstdio>
#include <string>
#include <vector>

namespace ostraka::cli {
namespace {

// A counterexample is longer only if the budget ran out while it was being shrunk.
constexpr std::size_t kSessionOperationsShownMax = 100;

std::vector<std::string> lines_of_anomaly(const check::SessionReport& report,
                                          const RecordedHistory& history) {
  std::vector<std::string> lines;
  for (const check::Operation& operation : report.operations) {
    if (lines.size() == kSessionOperationsShownMax) {
      lines.push_back("and " + std::to_string(report.operations.size() - lines.size()) + " more");
      break;
    }
    const bool reads = operation.function == check::Function::read;
    lines.push_back("line " + std::to_string(operation.line) + ": process " +
                    std::to_string(operation.process) + (reads ? " read " : " wrote ") +
                    operation.key + " = " +
                    history.values.at(reads ? operation.observed : operation.argument) +
                    (operation.unknown ? " (unknown)" : ""));
  }
  return lines;
}

std::string session_verdict_json(check::SessionLevel level, const check::SessionReport& report,
                                 const RecordedHistory& history) {
  nlohmann::ordered_json out{{"valid", report.verdict == check::Verdict::valid},
                             {"level", check::name_of(level)},
                             {"operations", history.operations.size()}};
  if (report.verdict == check::Verdict::undecided) {
    out["decided"] = false;
    out["reason"] = report.reason;
  } else if (report.verdict == check::Verdict::invalid) {
    out["decided"] = true;
    out["reason"] = check::text_of(report.anomaly);
    out["anomaly"] = check::name_of(report.anomaly);
    out["window"] = lines_of_anomaly(report, history);
    for (const check::Operation& operation : report.operations) {
      out["lines"].push_back(operation.line);
    }
  }
  return out.dump();
}

std::string session_verdict_text(check::SessionLevel level, const check::SessionReport& report,
                                 const RecordedHistory& history) {
  const std::string name(check::name_of(level));
  if (report.verdict == check::Verdict::valid) {
    return "valid: " + std::to_string(history.operations.size()) + " operations at the level " +
           name;
  }
  if (report.verdict == check::Verdict::undecided) {
    return "undecided: " + report.reason + " (counts as a failure)";
  }
  std::string text = "invalid at the level " + name + ": ";
  text.append(check::name_of(report.anomaly)).append(": ").append(check::text_of(report.anomaly));
  for (const std::string& line : lines_of_anomaly(report, history)) {
    text += "\n  " + line;
  }
  return text;
}

}  // namespace

int check_session_level(check::SessionLevel level, const CheckArguments& arguments) {
  if (arguments.model != "register" && arguments.model != "kv") {
    print_error("check: --level " + arguments.level + " requires --model register or kv");
    return kExitUsage;
  }
  const base::Result<RecordedHistory> history = read_history(arguments.file, check::Model::value);
  if (!history.has_value()) {
    print_error("check: " + arguments.file + ": " + history.error().context);
    return kExitUsage;
  }
  if (history->operations.empty()) {
    return refuse_empty_history(arguments);
  }
  const auto report = check::check_sessions(level, history->operations);
  if (!report.has_value()) {
    print_error("check: " + arguments.file + ": " + report.error().context);
    return kExitUsage;
  }
  const std::string verdict = arguments.json ? session_verdict_json(level, *report, *history)
                                             : session_verdict_text(level, *report, *history);
  std::printf("%s\n", verdict.c_str());
  return report->verdict == check::Verdict::valid ? 0 : 1;
}

}  // namespace ostraka::cli
