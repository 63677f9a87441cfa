// Transactions that append to lists and read them, beside plain commands on the same lists. All of
// it together must be strictly serializable (check/transactions.h). With snapshots, whatever
// reads beside doing something else is a transaction at SNAPSHOT, and that is the level.
//
// Orders: `write` appends to every list in one transaction, any other reads them. Threads: one.
#pragma once

#include "check/transactions.h"
#include "sim/workloads/txn/cross_shard_workload.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

class AppendWorkload final : public CrossShardWorkload {
 public:
  AppendWorkload(World& world, CrossShardOptions options, std::uint32_t scripts_percent);
  [[nodiscard]] std::string judge() override;

 private:
  using Operations = std::vector<check::MicroOperation>;

  void act(std::size_t at) override;
  void obey(std::size_t at, OrderKind kind) override;
  void read_all(std::size_t at) override;

  [[nodiscard]] check::MicroOperation append_to(std::size_t place);
  [[nodiscard]] check::MicroOperation read_of(std::size_t place) const;
  [[nodiscard]] std::vector<Command> commands_of(const Operations& operations) const;
  // None: they are of several databases.
  [[nodiscard]] std::optional<Command> script_of(const Operations& operations) const;
  // In MULTI or by a script; one alone is a plain command.
  void run(std::size_t at, Operations operations);
  void run_open(std::size_t at, Operations operations, bool at_snapshot);
  // Only WATCH keeps what it has read as it was.
  void run_watching(std::size_t at);
  // Its place in the history, where its outcome is unknown until end().
  [[nodiscard]] std::size_t begin(std::size_t at, Operations operations);
  // `answers`: to its last operations.
  void end(std::size_t index, Outcome outcome, const std::vector<Reply>& answers);

  struct Place {
    std::uint64_t list = 0;
    std::uint32_t appends = 0;
  };
  const std::uint32_t scripts_percent_;
  std::vector<Key> lists_;  // that there ever were
  std::vector<Place> places_;
  std::vector<check::Transaction> history_;
  std::uint64_t values_ = 0;
};

}  // namespace ostraka::sim::internal
