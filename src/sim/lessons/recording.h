// Records a simulator run in the laboratory's format (docs/formats/lab-run.md) for its viewer:
// protocol messages, steps and traces, faults, and the violation. Recording does not affect the
// run.
//
// Keeps a window of at most kEventsMax events: the requested interval, or the last two seconds. The
// record's remarks say what was omitted, and each machine's state at the start of the window is
// included. Threads: one. Ownership: outlives the World that it records.
#pragma once

#include "base/time.h"
#include "lab/core/record.h"
#include "model/ids.h"
#include "protocol/core/protocol.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::sim {

class Recording {
 public:
  static constexpr std::size_t kEventsMax = 20'000;
  static constexpr base::Duration kLast = base::Duration::seconds(2);
  struct Window {
    std::optional<base::Instant> from;   // default: kLast before the end
    std::optional<base::Instant> until;  // default: the end
  };
  using KindName = std::function<std::string_view(std::uint8_t)>;
  using Clock = std::function<base::Instant()>;

  explicit Recording(Window window) : window_(window) {}

  // --- Called by the world and the observer, in event order. ---
  // Machine i is node i + 1. `clock` is true time.
  void begin(const std::vector<std::string>& names, KindName kind_name, Clock clock);
  void step(model::NodeId node, const protocol::Event& event);
  void sent(const protocol::Message& message);  // within a step
  void stepped(const protocol::Effects& effects, const protocol::Protocol& protocol);
  void crashed(model::NodeId node);
  void paused(model::NodeId node, base::Instant until);
  void cut(const std::vector<std::string>& a, const std::vector<std::string>& b);
  void healed();
  void fault(model::NodeId node, const std::string& text);
  void violated(const std::string& text);

  // Ends the recording. The caller fills in the record's scenario, seed and command.
  [[nodiscard]] lab::Record finish();

 private:
  using Link = std::pair<model::NodeId, model::NodeId>;
  struct OpenMessage {
    std::uint64_t number = 0;  // index among all recorded messages
    protocol::Message message;
  };
  // The state before the first retained event.
  struct Before {
    void take(const lab::RecordEvent& event);
    std::map<lab::ProcessId, std::map<std::string, std::string>> shown = {};
    std::map<lab::ProcessId, lab::LogView> logs = {};
    std::set<lab::ProcessId> down = {};
    std::vector<std::string> cuts = {};
  };

  [[nodiscard]] bool is_recording() const;
  [[nodiscard]] lab::ProcessId process_of(model::NodeId node) const;
  [[nodiscard]] std::string id_of(const protocol::Message& message);
  lab::RecordEvent& add(lab::ProcessId process, lab::EventKind kind, std::string text);
  void add_resumes();
  void received(const protocol::Message& message, lab::RecordEvent& event);
  [[nodiscard]] lab::RecordMessage* message_at(std::uint64_t number);
  void lose(const OpenMessage& open, std::string why);
  void show(lab::RecordEvent& event, const std::string& key, std::string text);
  void forget_front();
  void prune();
  void report_earlier(lab::Record& record) const;
  void number_events(lab::Record& record);
  void judge(lab::Record& record) const;

  Window window_;
  std::vector<std::string> names_;
  KindName kind_name_;
  Clock clock_;
  std::deque<lab::RecordEvent> events_;  // IDs count from the start of the run
  std::uint32_t forgotten_ = 0;          // events dropped from the front
  std::deque<lab::RecordMessage> messages_;
  std::uint64_t forgotten_messages_ = 0;
  std::map<Link, std::deque<OpenMessage>> open_;  // in flight; bounded
  std::map<std::tuple<model::NodeId, model::NodeId, std::uint8_t>, std::uint64_t> counts_;
  Before before_;
  std::map<lab::ProcessId, std::map<std::string, std::string>> shown_;  // current display
  std::set<lab::ProcessId> up_;
  std::set<lab::ProcessId> lived_;
  std::map<base::Instant, lab::ProcessId> resumes_;
  std::vector<std::string> partitions_;
  bool has_step_ = false;  // the last event is an unfinished step
  bool is_full_ = false;
  std::optional<std::pair<lab::EventId, std::string>> violation_;
};

}  // namespace ostraka::sim
