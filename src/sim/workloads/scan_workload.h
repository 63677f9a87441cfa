// Commands on a whole database and reads at followers, which no history of single keys at their
// leaders judges. The database is this workload's alone.
//
// Client i increments one of its keys through any node. Then, at node i, it reads that key from
// any copy without staleness (READONLY 0), and looks at the database with SCAN, KEYS, DBSIZE or
// RANDOMKEY. The read has the increment. A walk gives every key that was there all the time, none
// that was not there at any time, and each once, in the order of positions; a count and a drawn
// key are within the same bounds. Now and then a FLUSHDB takes the place of the increment.
//
// Marks, of each of the five: NAME; NAME_in_move, when a copy was on its way at its end;
// NAME_in_split, when a shard was split between its beginning and its end.
#pragma once

#include "sim/workloads/client_workload.h"
#include "sim/workloads/key_ledger.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct ScanOptions {
  std::uint32_t clients = 3;
  std::uint32_t keys = 10;  // of each client
  std::uint32_t database = 0;
  std::uint32_t flush_one_in = 0;  // rounds; 0 = never
  std::int64_t think_ms_max = 100;
};

class ScanWorkload final : public ClientWorkload {
 public:
  ScanWorkload(World& world, ScanOptions options);
  void start() override;
  [[nodiscard]] std::string judge() override { return {}; }  // it fails the run at once

 private:
  struct Lane {
    std::unique_ptr<Client> writer;
    std::unique_ptr<Client> reader;
    // Of the command on the whole database that is under way.
    std::string command;
    std::size_t shards = 0;  // at its beginning
    KeyLedger::Before before;
    std::vector<std::string> given;
  };

  void send(Client& client, const std::vector<std::string>& command, Client::OnReply then);
  // `then` follows a command that was done; any other begins the next round.
  void ask(std::size_t at, const std::vector<std::string>& command, Client::OnReply then);
  void next(std::size_t at);
  void write(std::size_t at);
  void flush(std::size_t at);
  void read(std::size_t at, const std::string& key, const std::string& count,
            KeyLedger::Time written);
  void look(std::size_t at);
  void scan(std::size_t at, const std::string& cursor);
  void begin(Lane& lane, std::string command);
  // `wrong`: what is wrong with the answer; empty: nothing.
  void end(std::size_t at, const std::string& wrong);
  [[nodiscard]] std::string check_scan(const Lane& lane);
  [[nodiscard]] std::string check_count(const Lane& lane, const Reply& reply) const;
  [[nodiscard]] std::string check_drawn(const Lane& lane, const Reply& reply) const;

  ScanOptions options_;
  std::vector<Lane> lanes_;
  KeyLedger ledger_;
};

}  // namespace ostraka::sim::internal
