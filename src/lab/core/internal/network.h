// The laboratory's network. It delays, drops and duplicates messages, based on the seed and the
// message ID, on interventions, and on partitions.
//
// Threads: none.
#pragma once

#include "base/time.h"
#include "lab/core/intervention.h"
#include "lab/core/parameters.h"
#include "lab/core/process.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace ostraka::lab {

class NetworkModel {
 public:
  // What happens to one copy of a message.
  struct Fate {
    base::Instant arrives;                     // set even if it is lost
    std::string lost_why;                      // empty: not lost
    std::optional<base::Duration> copy_after;  // the delay of a duplicate after this copy
    std::vector<std::size_t> acted;            // indexes of the interventions that matched
  };
  using Named = std::pair<std::size_t, Intervention>;

  NetworkModel(const Parameters& parameters, std::uint64_t seed, const std::vector<Named>& named);

  // SENDER.RECEIVER.KIND.NUMBER of the next message of this kind.
  [[nodiscard]] std::string next_id(const std::string& from, const std::string& to,
                                    const std::string& kind);
  [[nodiscard]] Fate decide(const std::string& id, ProcessId from, ProcessId to, base::Instant now);
  // Takes effect for messages that are sent or arrive from now on.
  void cut(std::size_t partition, std::vector<std::vector<ProcessId>> groups) {
    partitions_[partition] = std::move(groups);
  }
  void heal(std::size_t partition) { partitions_.erase(partition); }
  [[nodiscard]] bool is_partitioned(ProcessId a, ProcessId b) const;

 private:
  struct Acts {
    std::optional<std::size_t> drop;
    base::Duration delay;
    std::optional<base::Duration> copy_after;
    std::vector<std::size_t> all;
  };
  void name(const std::string& message, std::size_t place, const Intervention& what);

  std::int64_t delay_min_us_;
  std::int64_t delay_max_us_;
  std::uint64_t loss_;
  std::uint64_t duplicate_;
  bool is_fifo_;
  std::uint64_t seed_;
  std::map<std::string, Acts> acts_;
  std::map<std::tuple<std::string, std::string, std::string>, std::uint64_t> numbers_;
  std::map<std::pair<ProcessId, ProcessId>, base::Instant> last_arrival_;
  std::map<std::size_t, std::vector<std::vector<ProcessId>>> partitions_;
};

}  // namespace ostraka::lab
