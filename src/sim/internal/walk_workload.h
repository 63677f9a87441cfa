// Walks and reads at followers, which no history of single keys at their leaders judges.
//
// Client i increments one of its keys through any node. Then, at node i, it reads that key from
// any copy without staleness (READONLY 0), and walks through the database with SCAN. The read has
// the increment, and the walk gives every key that was there when it began.
#pragma once

#include "sim/internal/client_workload.h"

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct WalkOptions {
  std::uint32_t clients = 3;
  std::uint32_t keys = 10;  // of each client
  std::uint32_t database = 0;
  std::int64_t think_ms_max = 100;
};

class WalkWorkload final : public ClientWorkload {
 public:
  WalkWorkload(World& world, WalkOptions options);
  void start() override;
  [[nodiscard]] std::string judge() override { return {}; }  // it fails the run at once

 private:
  struct Lane {
    std::unique_ptr<Client> writer;
    std::unique_ptr<Client> reader;
    std::set<std::string> missing;  // in the walk that is under way
  };

  // `then` follows a command that was done; any other begins the next round.
  void ask(std::size_t at, Client& client, const std::vector<std::string>& command,
           Client::OnReply then);
  void next(std::size_t at);
  void write(std::size_t at);
  void read(std::size_t at, const std::string& key, const std::string& count);
  void walk(std::size_t at, const std::string& cursor);

  WalkOptions options_;
  std::vector<Lane> lanes_;
  std::set<std::string> written_;
};

}  // namespace ostraka::sim::internal
