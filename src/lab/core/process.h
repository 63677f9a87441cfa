// A laboratory process: a deterministic state machine without I/O, like protocol::Protocol. It
// receives Events and emits effects. The runtime (world.h) executes the effects, draws delays and
// losses, and records everything.
//
//   void step(const Event& event, Effects& effects) {
//     if (const auto* got = std::get_if<Received>(&event.body)) {
//       effects.at(2);                                    // step 2 of the algorithm on the page
//       effects.write("promised", ballot);                // to stable storage
//       effects.send_after_durable(got->from, "promise", {{"ballot", ballot}});
//       effects.note("promise", "promises ballot 3");     // shown as a separate event
//     }
//   }
//
// The same events must give the same effects: no real clock, no randomness except Birth's seed, no
// state shared between processes, and no iteration over hashed containers. Threads: one. Ownership:
// the runtime owns the process and destroys it on a crash; a restart constructs a new process from
// its Storage.
#pragma once

#include "base/strong_id.h"
#include "base/time.h"
#include "lab/core/value.h"

#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::lab {

// Index into Setup::processes, from 1.
using ProcessId = base::StrongId<struct ProcessIdTag, std::uint32_t>;
// Identifies the writes of one step. Increases until the process crashes.
using WriteToken = base::StrongOrdinal<struct WriteTokenTag>;
// What survives a crash: the values whose write became durable.
using Storage = std::map<std::string, Value, std::less<>>;

struct Message {
  std::string kind;  // [a-z][a-z0-9_]*
  Fields fields;
  Fields hidden = {};       // for the receiver only; never exported
  bool is_routine = false;  // a heartbeat or its reply; diagrams may omit it
};

// One process's view of a replicated log, or of its tail. Entries count from 1.
struct LogView {
  struct Cell {
    std::string term;   // or ballot, or epoch; empty for a gap
    std::string value;  // empty: none, or not known
    friend bool operator==(const Cell&, const Cell&) = default;
  };
  std::uint64_t first = 1;  // index of cells[0]
  std::vector<Cell> cells = {};
  std::uint64_t durable = 0;
  std::uint64_t committed = 0;
  std::uint64_t truncated_from = 0;  // index from which this step truncated; 0 = none
  friend bool operator==(const LogView&, const LogView&) = default;
};

// -- events

struct Started {};  // the first event after every start
struct TimerFired {
  std::string name;
};
struct Received {
  ProcessId from;
  const Message* message;  // not owned; valid during the step
};
// A client operation from the scenario.
struct Input {
  std::string kind;
  Fields fields;
};
// The writes of the step with this token, and of all steps before it, are on stable storage.
struct Durable {
  WriteToken token;
};

struct Event {
  base::Instant now;  // the local clock: monotonic, with its own offset and rate
  std::variant<Started, TimerFired, Received, Input, Durable> body;
};

// -- effects, in the order in which the process emitted them

struct Send {
  ProcessId to;
  Message message;
  bool after_durable = false;  // waits for the writes of this and earlier steps
};
struct Arm {
  std::string timer;  // replaces its earlier deadline
  base::Instant deadline;
};
struct Disarm {
  std::string timer;
};
struct Write {
  std::string key;
  Value value;
  bool erase = false;
};
// A state change or decision to show to the reader: "promise", "becomes leader".
struct Note {
  std::string kind;
  std::string text;
};
// A result that checkers evaluate: a decided value, a delivered message, a critical section entry.
struct Output {
  std::string kind;
  Fields fields;
  std::string text;  // empty: made from kind and fields
};
// A line of the process's displayed state; empty text removes the line.
struct Show {
  std::string key;
  std::string text;
};

struct Effect {
  int step = 0;  // algorithm step on the protocol's page; 0 = none
  std::variant<Send, Arm, Disarm, Write, Note, Output, Show, LogView> body;
};

class Effects {
 public:
  // Attributes the following effects to this algorithm step. Each Process::step() starts at 0.
  void at(int step) { step_ = step; }
  void send(ProcessId to, std::string kind, Fields fields = {}) {
    add(Send{.to = to, .message = {std::move(kind), std::move(fields)}});
  }
  void send(ProcessId to, Message message) { add(Send{.to = to, .message = std::move(message)}); }
  void send_after_durable(ProcessId to, std::string kind, Fields fields = {}) {
    add(Send{.to = to, .message = {std::move(kind), std::move(fields)}, .after_durable = true});
  }
  void arm(std::string timer, base::Instant deadline) { add(Arm{std::move(timer), deadline}); }
  void disarm(std::string timer) { add(Disarm{std::move(timer)}); }
  // All writes of a step become durable atomically. A Durable event with token() reports that.
  void write(std::string key, Value value) { add(Write{std::move(key), std::move(value)}); }
  void erase(std::string key) { add(Write{.key = std::move(key), .value = {}, .erase = true}); }
  void note(std::string kind, std::string text) { add(Note{std::move(kind), std::move(text)}); }
  void output(std::string kind, Fields fields, std::string text = {}) {
    add(Output{std::move(kind), std::move(fields), std::move(text)});
  }
  void show(std::string key, std::string text) { add(Show{std::move(key), std::move(text)}); }
  template <std::integral T>
  void show(std::string key, T number) {
    show(std::move(key), std::to_string(number));
  }
  void show_log(LogView log) { add(std::move(log)); }

  // The token that Durable will carry for writes of this step.
  [[nodiscard]] WriteToken token() const { return token_; }
  [[nodiscard]] const std::vector<Effect>& items() const { return items_; }
  // Called by the runtime before each step.
  void begin(WriteToken token) {
    items_.clear();
    step_ = 0;
    token_ = token;
  }

 private:
  template <typename Body>
  void add(Body body) {
    items_.push_back(Effect{.step = step_, .body = std::move(body)});
  }
  int step_ = 0;
  WriteToken token_;
  std::vector<Effect> items_;
};

class Process {
 public:
  Process() = default;
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;
  virtual ~Process() = default;
  virtual void step(const Event& event, Effects& effects) = 0;
};

// What a process knows when it starts.
struct Birth {
  ProcessId self;
  std::uint64_t seed = 0;            // differs per process and restart
  base::Instant now;                 // the local clock
  bool is_restart = false;           // the process crashed before
  const Storage* storage = nullptr;  // durable state; valid only during the call
};

using ProcessFactory = std::function<std::unique_ptr<Process>(const Birth&)>;

}  // namespace ostraka::lab
