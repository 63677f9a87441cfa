// The runtime's state for one process: its incarnation, clock, disk and pending events.
//
// Threads: none.
#pragma once

#include "base/time.h"
#include "lab/core/declaration.h"
#include "lab/core/process.h"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::lab {

// The events that can be scheduled. A `life` numbers the starts of a process.
struct Arrival {
  std::size_t message;  // index into record.messages
};
struct TimerDue {
  ProcessId process;
  std::uint64_t life;
  std::string timer;
  std::uint64_t armed;  // second half of the AgendaKey; re-arming replaces it
};
struct WriteDone {
  ProcessId process;
  std::uint64_t life;
  WriteToken token;
};
struct InputDue {
  std::size_t input;  // index into setup.inputs
};
enum class Fault : std::uint8_t { crash, restart, pause, resume, cut, heal };
struct FaultDue {
  Fault fault;
  std::size_t place;  // index into WorldOptions::interventions
};
struct Begin {
  ProcessId process;
};
using Planned = std::variant<Begin, Arrival, TimerDue, WriteDone, InputDue, FaultDue>;

// Time, then scheduling sequence number, which orders simultaneous events.
using AgendaKey = std::pair<base::Instant, std::uint64_t>;

struct Host {
  ProcessSpec spec;
  std::unique_ptr<Process> process;  // null: down
  Storage storage;
  std::uint64_t life = 0;
  int pauses = 0;               // active pauses
  std::deque<Planned> waiting;  // arrived while paused
  WriteToken issued;            // steps since the last start
  struct PendingWrite {
    WriteToken token;
    std::vector<Write> writes;
    base::Instant done;
  };
  std::deque<PendingWrite> pending;
  struct HeldSend {
    WriteToken token;
    Send send;
    int step;
  };
  std::deque<HeldSend> held;
  std::map<std::string, AgendaKey> timers;  // agenda entry of each armed timer
  std::map<std::string, std::string> shown;
  std::optional<LogView> shown_log;

  [[nodiscard]] bool is_up() const { return process != nullptr; }
  // The local clock at true time `now`.
  [[nodiscard]] base::Instant local(base::Instant now) const;
  // The first whole microsecond of true time, at or after `now`, at which the local clock reaches
  // `deadline`.
  [[nodiscard]] base::Instant true_time(base::Instant deadline, base::Instant now) const;
  void forget();  // discards volatile state
};

}  // namespace ostraka::lab
