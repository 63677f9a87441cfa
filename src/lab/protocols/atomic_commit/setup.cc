#include "lab/protocols/atomic_commit/setup.h"

#include <utility>

namespace ostraka::lab::commit {

std::set<ProcessId> all_participants(std::int64_t count) {
  std::set<ProcessId> all;
  for (std::int64_t i = 1; i <= count; ++i) {
    all.insert(participant(i));
  }
  return all;
}

Parameter participants_parameter() {
  return {"participants", 1, 8, 3, "", "number of processes p1, p2, …"};
}

std::vector<std::string_view> assumptions(std::string_view more) {
  return {"Processes crash and restart with their stable storage; there are no Byzantine faults.",
          "Messages may be lost, duplicated, delayed and reordered, but not corrupted.", more};
}

Declaration declare(Declaration protocol) {
  protocol.family = "commit";
  protocol.properties = properties();
  protocol.check = check;
  return protocol;
}

Scenario lossy(std::vector<Setting> more) {
  more.insert(more.begin(), {{"loss", "20"}, {"duplicate", "10"}, {"time_limit", "60000"}});
  return {
      .name = "lossy",
      .kind = ScenarioKind::normal,
      .title = "A fifth of the messages are lost and some are duplicated: slower, but still atomic",
      .set = std::move(more)};
}

}  // namespace ostraka::lab::commit
