#include "cli/lab/check_command.h"

#include "cli/lab/check_sessions.h"
#include "cli/lab/check_transactions.h"
#include "cli/lab/commands.h"
#include "cli/lab/history_jsonl.h"
#include "cli/laboratory.h"
#include "sim/check/linearizability.h"
#include "sim/check/stale_reads.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cstdio>

namespace ostraka::cli {
namespace {

using check::Function;
using check::Operation;

std::string describe(const Operation& operation, check::Model model,
                     const std::vector<std::string>& values) {
  std::string text = "line " + std::to_string(operation.line) + ": process " +
                     std::to_string(operation.process) + " ";
  const auto value = [&values](check::ValueId id) { return values.at(id); };
  switch (operation.function) {
    case Function::read:
      text += "read " + (model == check::Model::counter ? std::to_string(operation.amount)
                                                        : value(operation.observed));
      break;
    case Function::write:
      text += "wrote " + value(operation.argument);
      break;
    case Function::compare_and_set:
      text += "cas " + value(operation.expected) + " -> " + value(operation.argument) +
              (operation.unknown   ? ""
               : operation.swapped ? " (true)"
                                   : " (false)");
      break;
    case Function::add:
      text += "added " + std::to_string(operation.amount);
      break;
  }
  text += " [" + std::to_string(operation.call_time) + " .. " +
          (operation.unknown ? "unknown" : std::to_string(operation.return_time)) + "]";
  return text;
}

void print_json(const check::Report& report, const RecordedHistory& history, check::Model model) {
  nlohmann::json out{{"valid", report.verdict == check::Verdict::valid},
                     {"operations", history.operations.size()},
                     {"steps", report.steps}};
  if (report.verdict != check::Verdict::valid) {
    out["decided"] = report.verdict == check::Verdict::invalid;
    out["key"] = report.key;
    for (const Operation& operation : report.window) {
      out["window"].push_back(describe(operation, model, history.values));
    }
  }
  std::printf("%s\n", out.dump().c_str());
}

int print_verdict(const RecordedHistory& history, check::Model model,
                  const CheckArguments& arguments) {
  const check::Report report = check::check_linearizable(model, history.operations);
  const bool valid = report.verdict == check::Verdict::valid;
  if (arguments.json) {
    print_json(report, history, model);
    return valid ? 0 : 1;
  }
  if (valid) {
    std::printf(
        "valid: %zu operations are %s (%llu steps)\n", history.operations.size(),
        arguments.max_staleness_ms.has_value() ? "within the staleness bound" : "linearizable",
        static_cast<unsigned long long>(report.steps));
    return 0;
  }
  std::printf("%s: key '%s'\n",
              report.verdict == check::Verdict::invalid
                  ? "invalid: no order explains these operations"
                  : "undecided: the search ran out of its budget (counts as a failure)",
              report.key.c_str());
  for (const Operation& operation : report.window) {
    std::printf("  %s\n", describe(operation, model, history.values).c_str());
  }
  return 1;
}

}  // namespace

int refuse_empty_history(const CheckArguments& arguments) {
  print_error("check: " + arguments.file +
              ": the history is empty, or all its operations failed: there is nothing to check");
  return kExitUsage;
}

int run_check(const CheckArguments& arguments) {
  const bool is_bounded = arguments.level == "bounded-staleness";
  if (is_bounded != arguments.max_staleness_ms.has_value()) {
    print_error("check: --level bounded-staleness and --max-staleness-ms need each other");
    return kExitUsage;
  }
  if (const auto isolation = isolation_named(arguments.level)) {
    return check_transactions(*isolation, arguments);
  }
  if (const auto level = check::session_level_named(arguments.level)) {
    return check_session_level(*level, arguments);
  }
  if (arguments.level != "linearizable" && !is_bounded) {
    print_error("check: --level '" + arguments.level +
                "' is unknown; known: linearizable, snapshot, serializable, strict-serializable, "
                "sequential, causal, read-your-writes, monotonic-reads, monotonic-writes, "
                "writes-follow-reads, eventual, bounded-staleness, consistent-prefix");
    return kExitUsage;
  }
  if (arguments.model != "register" && arguments.model != "kv" && arguments.model != "counter") {
    print_error("check: --model '" + arguments.model +
                "' is unknown; known: register, kv, counter");
    return kExitUsage;
  }
  const check::Model model =
      arguments.model == "counter" ? check::Model::counter : check::Model::value;
  base::Result<RecordedHistory> history = read_history(arguments.file, model);
  if (!history.has_value()) {
    print_error("check: " + arguments.file + ": " + history.error().context);
    return kExitUsage;
  }
  if (history->operations.empty()) {
    return refuse_empty_history(arguments);
  }
  if (arguments.max_staleness_ms.has_value() && !history->has_times) {
    print_error("check: " + arguments.file +
                ": bounded-staleness needs a \"time\" in nanoseconds on every line");
    return kExitUsage;
  }
  constexpr std::int64_t kNanosecondsPerMs = 1'000'000;
  check::allow_staleness(history->operations,
                         arguments.max_staleness_ms.value_or(0) * kNanosecondsPerMs);
  return print_verdict(*history, model, arguments);
}

namespace {

class CheckCommand final : public Command {
 public:
  CLI::App* declare(CLI::App& root) override {
    CLI::App* app = root.add_subcommand(std::string(kCheck.name), std::string(kCheck.summary));
    app->add_option("--model", arguments_.model, "Data model: register, kv or counter")
        ->capture_default_str();
    app->add_option("--level", arguments_.level,
                    "Consistency level: linearizable or bounded-staleness; for sessions: "
                    "sequential, causal, "
                    "read-your-writes, monotonic-reads, monotonic-writes, writes-follow-reads, "
                    "eventual; for transactions: snapshot, serializable, strict-serializable or "
                    "consistent-prefix")
        ->capture_default_str();
    app->add_option("--max-staleness-ms", arguments_.max_staleness_ms,
                    "With bounded-staleness: how long a read may return an overwritten value");
    app->add_flag("--json", arguments_.json, "Print the verdict as JSON");
    app->add_option("file", arguments_.file, "History file, one JSON object per line")->required();
    app->footer(
        "One JSON object per line: "
        "{\"process\":0,\"type\":\"invoke|ok|fail|info\",\"f\":\"read|write|cas|add\",\"key\":"
        "\"k\",\"value\":...,\"time\":nanoseconds}\n"
        "  value: for read, null on invoke and the result on ok (null = absent); for write, the "
        "value; for cas, [old,new], with \"result\":true|false on ok; for add, the amount.\n"
        "  fail = definitely not applied; info or no completion = unknown; without time, the line "
        "order is used.\n"
        "Exit codes: 0 valid, 1 invalid (prints the smallest failing window found), 2 invalid "
        "input.\n"
        "Example: ostraka check --model register --level linearizable history.jsonl\n"
        "  bounded-staleness needs a time on every line, and prints reads with their calls moved "
        "back by the bound.\n"
        "\n"
        "Sessions: the same format, with reads and writes only; each process is a session.\n"
        "  Values written to a key must be unique and not null. Times are ignored.\n"
        "  eventual compares the reads whose invocation has \"final\":true; each written key needs "
        "a final read.\n"
        "  An invalid verdict names the anomaly and lists operations that are sufficient to show "
        "it.\n"
        "Example: ostraka check --level causal history.jsonl\n"
        "\n"
        "Transactions (no --model): the same format with \"f\":\"txn\", no key, and a list as "
        "value:\n"
        "  "
        "{\"process\":0,\"type\":\"invoke\",\"value\":[[\"append\",\"x\",2],[\"r\",\"x\",null]]}\n"
        "  {\"process\":0,\"type\":\"ok\",\"value\":[[\"append\",\"x\",2],[\"r\",\"x\",[1,2]]]}\n"
        "  A list is written with [\"append\",key,element] and read whole; a register is written "
        "with [\"w\",key,value]\n"
        "  and read as [\"r\",key,value]. Both start empty, which reads as null.\n"
        "  Keys and values are integers or strings; values written to a key must be unique.\n"
        "  Give a time on every line or on none; only strict-serializable and consistent-prefix "
        "use it. File size "
        "limit: 512 MiB.\n"
        "  consistent-prefix is strict-serializable, except that a read-only transaction may see "
        "any earlier state.\n"
        "  An invalid verdict names the anomaly and its transactions: T7 was invoked in line 7.\n"
        "  An undecided verdict (search budget exhausted) exits with 1. Lists reveal more "
        "anomalies than registers.\n"
        "Example: ostraka check --level strict-serializable transactions.jsonl");
    return app;
  }
  int run() override { return run_check(arguments_); }

 private:
  CheckArguments arguments_;
};

}  // namespace

std::unique_ptr<Command> make_check_command() { return std::make_unique<CheckCommand>(); }

}  // namespace ostraka::cli
