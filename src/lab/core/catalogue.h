// The catalogue of laboratory protocols, and running a protocol by name.
//
// Threads: read-only after construction. Errors: invalid_argument for an unknown protocol,
// scenario, parameter, value or intervention; the message suggests similar names.
#pragma once

#include "base/result.h"
#include "lab/core/declaration.h"
#include "lab/core/record.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::lab {

struct WorldOptions;

// Replaces play() of world.h for an entry that has its own runtime. It reports unsupported
// interventions in their remarks.
using Play = void (*)(const Parameters& parameters, WorldOptions options, Record& record);

struct Entry {
  const Declaration* declaration = nullptr;  // lives as long as the program
  std::string_view page = {};                // Markdown
  Play play = nullptr;                       // null: the laboratory's own runtime
};

// Determines a run completely: the same request gives the same record on every machine.
struct RunRequest {
  std::string protocol = {};
  std::string scenario = {};  // empty: the first scenario
  std::uint64_t seed = 1;
  std::vector<std::pair<std::string, std::string>> set = {};
  std::vector<std::string> interventions = {};
};

// Size limits of a run. At a limit the record ends and names that limit.
struct RunLimits {
  std::size_t events = 20'000;
  std::size_t bytes = 16U << 20;  // of texts and fields in the record
};

class Catalogue {
 public:
  explicit Catalogue(std::vector<Entry> entries) : entries_(std::move(entries)) {}
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  [[nodiscard]] base::Result<Entry> find(std::string_view protocol) const;
  [[nodiscard]] base::Result<Record> run(const RunRequest& request, RunLimits limits = {}) const;

 private:
  std::vector<Entry> entries_;
};

// Runs a declaration without a catalogue.
[[nodiscard]] base::Result<Record> run(const Declaration& declaration, const RunRequest& request,
                                       RunLimits limits = {}, Play in_place_of_play = nullptr);
[[nodiscard]] base::Result<Scenario> find_scenario(const Declaration& declaration,
                                                   std::string_view name);
// The command line that reproduces a record.
[[nodiscard]] std::string command_of(const Record& record);

}  // namespace ostraka::lab
