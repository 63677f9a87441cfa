// The declaration of a laboratory protocol: its texts, parameters, properties, scenarios, setup
// function and checker. protocols/two_generals is the smallest complete example.
//
// Threads: values; functions are pure.
#pragma once

#include "base/assert.h"
#include "base/result.h"
#include "base/time.h"
#include "lab/core/parameters.h"
#include "lab/core/process.h"
#include "lab/core/record.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::lab {

// A process's clock reads offset + rate * true time.
struct ClockModel {
  base::Duration offset = {};
  std::int64_t rate_ppm = 0;  // 10,000 = one per cent fast
};

struct ProcessSpec {
  std::string name = {};  // [a-z][a-z0-9_]*, unique
  std::string role = {};  // "acceptor", "coordinator"
  ProcessFactory make;
  ClockModel clock = {};
};

// A client operation sent to a process.
struct Operation {
  base::Instant at = {};
  std::string process = {};
  std::string kind = {};
  Fields fields = {};
};

// The processes and inputs of a run.
struct Setup {
  std::vector<ProcessSpec> processes = {};
  std::vector<Operation> inputs = {};  // derived from parameters; added to the scenario's inputs
};

// Adds a process that is constructed as P(birth, parameters).
template <typename P>
void add_process(Setup& setup, std::string_view name, std::string_view role,
                 const Parameters& parameters) {
  setup.processes.push_back({.name = std::string(name),
                             .role = std::string(role),
                             .make = [parameters](const Birth& birth) {
                               return std::make_unique<P>(birth, parameters);
                             }});
}
// Adds `count` processes: NAME1, NAME2, …
template <typename P>
void add_processes(Setup& setup, std::string_view name, std::string_view role, std::int64_t count,
                   const Parameters& parameters) {
  for (std::int64_t i = 1; i <= count; ++i) {
    add_process<P>(setup, std::string(name) + std::to_string(i), role, parameters);
  }
}

// The context passed to a Declaration's functions.
struct RunContext {
  const Parameters& parameters;
  std::string_view scenario = {};
  std::uint64_t seed = {};
};

// Collects the verdicts. Safety properties start as held, liveness properties as open.
class Judge {
 public:
  explicit Judge(Record& record) : record_(record) {}
  // `events` is the counter-example, ideally minimal. Only a property's first violation is kept.
  void violated(std::string_view property, std::vector<EventId> events, std::string sentence);
  void held(std::string_view property, std::vector<EventId> events = {}, std::string sentence = {});
  void open(std::string_view property, std::string sentence);
  // Judges a liveness property: held if `reached`, violated if the run went quiet without reaching
  // it, and otherwise open.
  void eventually(std::string_view property, bool reached, std::vector<EventId> events,
                  std::string sentence);

 private:
  Judgement& find(std::string_view property);
  Record& record_;
};

// Record queries for checkers.
[[nodiscard]] std::vector<const RecordEvent*> outputs_of(const Record& record,
                                                         std::string_view kind);
[[nodiscard]] std::vector<const RecordEvent*> events_of(const Record& record, EventKind kind,
                                                        std::string_view topic = {});
// Whether the process was up when the run ended.
[[nodiscard]] bool is_up_at_end(const Record& record, ProcessId process);

struct AlgorithmStep {
  std::string_view text = {};    // one sentence
  std::string_view source = {};  // paper and section
};

struct Property {
  std::string_view name = {};  // [a-z][a-z0-9_]*
  PropertyKind kind = PropertyKind::safety;
  std::string_view doc = {};  // one sentence
};

enum class ScenarioKind : std::uint8_t { normal, famous_failure, famous_fix };

struct Scenario {
  std::string_view name = {};  // [a-z][a-z0-9_]*
  ScenarioKind kind = ScenarioKind::normal;
  std::string_view title = {};  // one line: what the scenario shows
  std::vector<Setting> set = {};
  std::vector<Operation> inputs = {};
  std::vector<std::string_view> interventions = {};  // in the syntax of intervention.h
  // The expected verdicts other than held. The checker must find exactly these with every seed.
  std::vector<std::pair<std::string_view, Verdict>> expect = {};
};

// Settings for a fixed 10 ms message delay, which makes event times predictable, plus `more`.
[[nodiscard]] std::vector<Setting> even(std::vector<Setting> more = {});

struct Declaration {
  std::string_view name = {};   // [a-z][a-z0-9_]*; the page is docs/lab/NAME.md
  std::string_view title = {};  // "Basic Paxos"
  std::string_view family =
      {};  // "agreement", "commit", "time and order", "broadcast", "gossip", …
  std::string_view summary = {};                   // one line
  std::vector<std::string_view> assumptions = {};  // the system model, one sentence each
  std::vector<AlgorithmStep> steps = {};           // numbered from 1
  std::vector<Parameter> parameters = {};
  std::vector<Setting> defaults = {};  // overrides for common parameters
  std::vector<Property> properties = {};
  std::vector<Scenario> scenarios = {};  // at least one of each kind; the first is the default
  // Optional: rejects invalid combinations of individually valid values.
  base::Status (*validate)(const Parameters&) = nullptr;
  Setup (*make)(const RunContext&) = nullptr;
  void (*check)(const RunContext&, const Record&, Judge&) = nullptr;
  // Optional: adds to `plots`.
  void (*plot)(const RunContext&, const Record&, std::vector<Plot>&) = nullptr;
};

[[nodiscard]] std::string_view name_of(ScenarioKind kind);

}  // namespace ostraka::lab
