// Workload `races`: pairs of clients at two nodes of a last-writer-wins keyspace. One client writes
// a new key, and the other overwrites it some time after the reply.
//
// The later write may lose only within the loss window that the nodes reported at that time.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct RaceOptions {
  std::uint32_t pairs = 6;  // cycles through the ordered pairs of nodes
  std::uint32_t database = 0;
  std::int64_t start_ms = 0;
  std::int64_t gap_ms_max = 1'000;
};

class LastWriterWorkload final : public ClientWorkload {
 public:
  LastWriterWorkload(World& world, RaceOptions options);
  void start() override;
  void read_final_state() override;
  [[nodiscard]] std::string judge() override;

 private:
  // A key for which both writes were acknowledged.
  struct Race {
    std::string key;
    base::Duration gap;  // from the first reply to the second request
    base::Duration window;
  };

  void write_first(std::size_t pair);
  void write_second(std::size_t pair, const std::string& key, base::Instant first_answered);
  void ask(std::size_t client, const std::vector<std::string>& command, Client::OnReply on_reply);
  // The narrowest loss window among the nodes that report having measured all clocks.
  [[nodiscard]] std::optional<base::Duration> window_shown();
  void check_winner(const Race& race, const Reply& reply);

  RaceOptions options_;
  std::vector<std::unique_ptr<Client>> clients_;  // two per pair
  std::vector<Race> races_;
  std::uint64_t keys_ = 0;
};

}  // namespace ostraka::sim::internal
