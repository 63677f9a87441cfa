// A group member; the first member is also the sequencer. Operation: broadcast(value).
//
// The delivery count and the sequencer's order are on stable storage, so a restarted member resumes
// where it stopped. Threads: none. Bounds: the sequencer keeps the whole order.
#pragma once

#include "lab/core/parameters.h"
#include "lab/core/process.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ostraka::lab::ordered {

// The steps of the algorithm on the page.
enum Step : int { submit = 1, number, deliver, ask, rejoin };

inline constexpr ProcessId kSequencer{1};

class Member final : public Process {
 public:
  Member(const Birth& birth, const Parameters& parameters);
  void step(const Event& event, Effects& effects) override;

 private:
  struct Item {
    std::int64_t origin = 0;
    std::int64_t number = 0;  // the origin's sequence number
    std::string value;
  };
  void recover(const Storage& storage);
  void come_back(Effects& effects);
  void start(const std::string& value, base::Instant now, Effects& effects);
  void submit_pending(base::Instant now, Effects& effects);
  void on_message(ProcessId from, const Message& message, Effects& effects);
  void on_submit(const Fields& fields, Effects& effects);
  void on_ordered(const Fields& fields, Effects& effects);
  void on_missing(ProcessId from, std::int64_t first, Effects& effects) const;
  void hand_over(const std::string& value, Effects& effects);
  [[nodiscard]] Fields ordered_fields(std::size_t place) const;

  ProcessId self_;
  std::uint32_t members_;
  bool uses_sequencer_;
  bool replays_;       // requests missed messages after a restart
  bool is_forgetful_;  // the sequencer's order is in memory only
  bool is_restart_;
  bool takes_any_ = false;  // after a restart without replay: accepts any position
  base::Duration retry_;
  std::int64_t sent_ = 0;
  std::map<std::int64_t, std::string> pending_;  // own broadcasts not yet ordered, by number
  std::int64_t delivered_ = 0;
  std::map<std::int64_t, std::string> early_;  // by position in the order
  std::vector<Item> order_;                    // the sequencer's
};

}  // namespace ostraka::lab::ordered
