// The record of one run, which viewers draw, checkers evaluate and exporters write.
// docs/formats/lab-run.md describes its JSON form.
//
// Times are true (virtual) time since the start, independent of the processes' clocks. Threads:
// values.
#pragma once

#include "base/strong_id.h"
#include "base/time.h"
#include "lab/core/process.h"
#include "lab/core/value.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::lab {

using EventId = base::StrongId<struct EventIdTag, std::uint32_t>;  // from 1, in order of time

enum class EventKind : std::uint8_t {
  start,    // a process begins
  receive,  // a message arrives
  timer,    // a timer fires
  input,    // a client's operation
  durable,  // writes reached stable storage
  note,     // a state change or decision (topic, text)
  output,   // a result for checkers (topic, fields)
  crash,    // this and the following kinds come from interventions
  restart,
  pause,
  resume,
  partition,  // has no process
  heal,
};

struct RecordEvent {
  EventId id = {};
  base::Instant at = {};
  ProcessId process = {};  // none: partition, heal
  EventKind kind = EventKind::start;
  std::string topic = {};    // note, output: its kind; timer: its name; input: the operation
  std::string text = {};     // one human-readable line
  Fields fields = {};        // output, input
  int step = 0;              // algorithm step on the page; 0 = none
  EventId cause = {};        // note, output: the event whose step emitted it
  std::string message = {};  // receive: the message ID
  std::vector<std::string> sent = {};  // IDs of the messages that its step sent
  std::vector<std::pair<std::string, std::string>> state = {};  // lines that changed; "" = gone
  std::optional<LogView> log = {};                              // set if the log changed
};

enum class Fate : std::uint8_t {
  open,  // in flight when the run ended
  delivered,
  lost,
};

struct RecordMessage {
  std::string id = {};  // SENDER.RECEIVER.KIND.NUMBER, a duplicate with +1
  ProcessId from = {};
  ProcessId to = {};
  std::string kind = {};
  Fields fields = {};
  Fields hidden = {};  // as in Message, like is_routine
  bool is_routine = false;
  int step = 0;
  base::Instant sent = {};
  base::Instant ends = {};  // time of arrival or loss, or when it would have arrived
  Fate fate = Fate::open;
  std::string why = {};        // of a loss: "by chance", "partition", "p1 is down", "intervention"
  EventId send_event = {};     // the event whose step sent it
  EventId receive_event = {};  // none unless delivered
};

struct RecordIntervention {
  std::string text = {};
  bool by_scenario = false;
  bool acted = false;
  std::string remark = {};  // why it had no effect
};

enum class Verdict : std::uint8_t { held, violated, open };
enum class PropertyKind : std::uint8_t { safety, liveness };

struct Judgement {
  std::string name = {};
  PropertyKind kind = PropertyKind::safety;
  std::string doc = {};
  Verdict verdict = Verdict::open;
  // The scenario's expectation. Does not apply if the caller changed parameters or interventions.
  Verdict expected = Verdict::held;
  std::vector<EventId> events = {};  // the counter-example, or the evidence that it held
  std::string sentence = {};
};

struct Plot {
  std::string name = {};
  std::string title = {};
  std::string x_label = {};
  std::string y_label = {};
  bool bars = false;                         // else lines
  std::vector<std::string> categories = {};  // for bars: labels of x = 0, 1, …; may be empty
  struct Series {
    std::string name = {};
    std::vector<std::pair<double, double>> points = {};
  };
  std::vector<Series> series = {};
};

enum class EndReason : std::uint8_t {
  quiet,  // no message, timer, write or operation is pending
  time_limit,
  event_limit,
  output_limit,  // bytes of the record
};

struct RecordStep {
  std::string text = {};
  std::string source = {};
};

struct Record {
  std::string protocol = {};
  std::string title = {};
  std::string scenario = {};
  std::string scenario_title = {};
  std::uint64_t seed = 0;
  std::string command = {};  // reproduces the run; empty: `ostraka lab run` with these fields
  std::vector<std::pair<std::string, std::string>> parameters = {};  // all, with their values
  std::vector<std::pair<std::string, std::string>> set = {};         // those that the caller set
  std::vector<RecordIntervention> interventions = {};
  struct ProcessLine {
    std::string name = {};
    std::string role = {};
  };
  std::vector<ProcessLine> processes = {};   // ProcessId 1 is [0]
  std::vector<RecordStep> steps = {};        // step 1 is [0]
  std::vector<RecordEvent> events = {};      // EventId 1 is [0]
  std::vector<RecordMessage> messages = {};  // in order of sending
  std::vector<Judgement> properties = {};
  std::vector<Plot> plots = {};
  std::vector<std::string> remarks = {};  // notes for the reader, such as a limit that was reached
  base::Instant end = {};
  EndReason end_reason = EndReason::quiet;

  [[nodiscard]] const std::string& name_of(ProcessId process) const {
    return processes.at(process.value() - 1).name;
  }
  [[nodiscard]] const RecordEvent& event(EventId id) const { return events.at(id.value() - 1); }
  // The caller changed neither parameters nor interventions, so the scenario's expectations apply.
  [[nodiscard]] bool is_as_written() const;
  // No property differs from the scenario's expectation. Requires is_as_written().
  [[nodiscard]] bool is_as_expected() const;
};

[[nodiscard]] std::string_view name_of(EventKind kind);
[[nodiscard]] std::string_view name_of(Fate fate);
[[nodiscard]] std::string_view name_of(Verdict verdict);
[[nodiscard]] std::string_view name_of(PropertyKind kind);
[[nodiscard]] std::string_view name_of(EndReason reason);

}  // namespace ostraka::lab
