// Pairs of clients of a keyspace with last-writer-wins, at two nodes. One writes a new key, and
// some time after its answer the other one does.
//
// The later write may lose only if it came within the loss window that the nodes showed then.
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
  std::uint32_t pairs = 6;  // each ordered pair of nodes in turn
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
  // Of which both writes were acknowledged.
  struct Race {
    std::string key;
    base::Duration gap;  // from the answer to the first to the sending of the second
    base::Duration window;
  };

  void write_first(std::size_t pair);
  void write_second(std::size_t pair, const std::string& key, base::Instant first_answered);
  void ask(std::size_t client, const std::vector<std::string>& command, Client::OnReply on_reply);
  // The narrowest, of the nodes that claim to have measured all clocks.
  [[nodiscard]] std::optional<base::Duration> window_shown();
  void check_winner(const Race& race, const Reply& reply);

  RaceOptions options_;
  std::vector<std::unique_ptr<Client>> clients_;  // two of each pair
  std::vector<Race> races_;
  std::uint64_t keys_ = 0;
};

}  // namespace ostraka::sim::internal
