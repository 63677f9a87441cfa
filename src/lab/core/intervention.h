// Interventions: the faults that a user or a scenario applies to a run. Their syntax stays
// meaningful when the run changes.
//
//   drop MESSAGE
//   delay MESSAGE 50ms                              also exempts it from random loss
//   duplicate MESSAGE [50ms]                        the duplicate arrives this much later
//   crash PROCESS at 120ms
//   restart PROCESS at 300ms
//   pause PROCESS at 120ms for 50ms
//   partition p1,a1|a2,a3 at 120ms until 300ms      unnamed processes reach everyone
//
// MESSAGE is a message ID, SENDER.RECEIVER.KIND.NUMBER, numbered from 1 per sender, receiver and
// kind: p1.a2.accept.1. Its duplicate is p1.a2.accept.1+1. Times are true time since the start:
// 120ms, 1500us, 2s.
//
// A fork of a run has the same protocol, scenario, parameters and seed, and one more intervention.
// Threads: values. Errors: invalid_argument, with the mistake and the correct syntax.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ostraka::lab {

struct DropMessage {
  std::string message;
};
struct DelayMessage {
  std::string message;
  base::Duration by;
};
struct DuplicateMessage {
  std::string message;
  base::Duration after;
};
struct CrashProcess {
  std::string process;
  base::Instant at;
};
struct RestartProcess {
  std::string process;
  base::Instant at;
};
struct PauseProcess {
  std::string process;
  base::Instant at;
  base::Duration length;
};
struct Partition {
  std::vector<std::vector<std::string>> groups;  // two or more
  base::Instant from;
  base::Instant until;
};

using Intervention = std::variant<DropMessage, DelayMessage, DuplicateMessage, CrashProcess,
                                  RestartProcess, PauseProcess, Partition>;

[[nodiscard]] base::Result<Intervention> parse_intervention(std::string_view text);
// The inverse of parsing.
[[nodiscard]] std::string render(const Intervention& intervention);

// Parses "120ms", "1500us" or "2s", up to one hour.
[[nodiscard]] base::Result<base::Duration> parse_duration(std::string_view text);
[[nodiscard]] std::string render(base::Duration duration);

}  // namespace ostraka::lab
