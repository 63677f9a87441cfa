// The stage for laboratory lessons that run real nodes: the simulated world, its record, and the
// user's interventions.
//
// Threads: one. Ownership: the record outlives it.
#pragma once

#include "base/result.h"
#include "lab/core/declaration.h"
#include "lab/core/world.h"
#include "sim/lessons/lesson_record.h"
#include "sim/world.h"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

[[nodiscard]] inline base::Instant at_ms(std::int64_t ms) {
  return base::Instant{} + base::Duration::milliseconds(ms);
}

// A setup without process factories, because the simulator creates the nodes.
[[nodiscard]] lab::Setup cast_of_nodes(std::uint32_t count);
// Rejects the common parameters that real nodes do not support.
[[nodiscard]] base::Status validate_for_nodes(const lab::Parameters& parameters);

class LessonStage {
 public:
  // The run's seed and delays override those in `nodes`.
  LessonStage(const lab::Parameters& parameters, lab::WorldOptions run, const WorldOptions& nodes,
              lab::Record& record);

  void start_nodes();
  void at(base::Instant time, std::function<void()> then);
  void schedule_interventions();
  void crash(const std::string& name);
  [[nodiscard]] bool goes_on() const;
  // Ends the recorded part of the run.
  void end();
  // Emits a final output named after the property, unless `error_message` is empty.
  void report_verdict(const char* property, const std::string& error_message);

  const lab::WorldOptions options;
  World world;
  LessonRecord told;

 private:
  void restart(const std::string& name);
  void cut(std::vector<std::string> group, std::vector<std::string> other);
  bool interfere(const lab::CrashProcess& what);
  bool interfere(const lab::RestartProcess& what);
  bool interfere(const lab::PauseProcess& what);
  bool interfere(const lab::Partition& what);
  static bool interfere(const lab::DropMessage&) { return false; }
  static bool interfere(const lab::DelayMessage&) { return false; }
  static bool interfere(const lab::DuplicateMessage&) { return false; }

  lab::Record& record_;
  const base::Instant time_limit_;
};

}  // namespace ostraka::sim::internal
