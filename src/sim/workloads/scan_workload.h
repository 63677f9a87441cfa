// Workload `walks`: whole-database commands and follower reads, which single-key histories do not
// cover. It needs a database to itself.
//
// Client i increments one of its keys through any node. It then reads the key at node i with
// READONLY 0, which must return the increment, and runs SCAN, KEYS, DBSIZE or RANDOMKEY. A scan
// must return every key that existed throughout and no key that never existed during it, each once
// and in position order. DBSIZE and RANDOMKEY have the same bounds. Occasionally a FLUSHDB replaces
// the increment.
//
// With `ranges`, the keys have a common prefix with a hash tag, and the database may be shared. The
// commands are then RANGE and REV, which page through a random range with OSTRAKA.RANGE, MATCH,
// which is a SCAN of the prefix, and DELRANGE in place of FLUSHDB. The clients also split and merge
// the shards of the prefix.
//
// Marks for each command: NAME; NAME_in_move if a replica was moving when it ended;
// NAME_in_split if a shard split while it ran.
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
  std::uint32_t keys = 10;  // per client
  std::uint32_t database = 0;
  std::uint32_t flush_one_in = 0;  // one round in this many flushes; 0 = never
  std::int64_t think_ms_max = 100;
  bool ranges = false;
};

class ScanWorkload final : public ClientWorkload {
 public:
  ScanWorkload(World& world, ScanOptions options);
  void start() override;
  [[nodiscard]] std::string judge() override { return {}; }  // violations are reported at once

 private:
  struct Lane {
    std::unique_ptr<Client> writer;
    std::unique_ptr<Client> reader;
    // The whole-database command in progress.
    std::string command;
    std::size_t shards = 0;  // shard count when the command began
    KeyLedger::Before before;
    std::vector<std::string> given;
    // The keys [from, to) that the command covers; all keys if `to` is empty.
    std::string from;
    std::string to;
  };

  void send(Client& client, const std::vector<std::string>& command, Client::OnReply then);
  // Calls `then` if the command succeeds; otherwise starts the next round.
  void ask(std::size_t at, const std::vector<std::string>& command, Client::OnReply then);
  void next(std::size_t at);
  void write(std::size_t at);
  void flush(std::size_t at);
  void delete_range(std::size_t at, KeyLedger::Time began, const std::string& bound);
  void read(std::size_t at, const std::string& key, const std::string& count,
            KeyLedger::Time written);
  void look(std::size_t at);
  void change_shards_of_prefix();
  void look_at_range(std::size_t at);
  void page(std::size_t at, const std::string& min, const std::string& max);
  void scan(std::size_t at, const std::string& cursor);
  void begin(Lane& lane, std::string command);
  // `wrong` describes the error in the reply; empty if the reply is correct.
  void end(std::size_t at, const std::string& wrong);
  [[nodiscard]] std::string check_scan(const Lane& lane);
  [[nodiscard]] std::string check_count(const Lane& lane, const Reply& reply) const;
  [[nodiscard]] std::string check_drawn(const Lane& lane, const Reply& reply) const;

  ScanOptions options_;
  std::string prefix_;  // of all keys
  std::vector<Lane> lanes_;
  KeyLedger ledger_;
};

}  // namespace ostraka::sim::internal
