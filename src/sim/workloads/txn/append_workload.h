// Workload `appends`: transactions append to lists and read them, alongside plain commands on the
// same lists. The history must be strictly serializable (sim/check/transactions.h). With
// `snapshots`, every multi-operation transaction that reads runs at SNAPSHOT, and the history is
// checked for snapshot isolation.
//
// Schedule steps: `write` appends to every list in one transaction; any other step reads them.
// Threads: one.
#pragma once

#include "sim/check/transactions.h"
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
  // Nullopt if the operations span several databases.
  [[nodiscard]] std::optional<Command> script_of(const Operations& operations) const;
  // Uses MULTI or a script; a single operation is a plain command.
  void run(std::size_t at, Operations operations);
  void run_open(std::size_t at, Operations operations, bool at_snapshot);
  // Only WATCH protects this transaction's reads.
  void run_watching(std::size_t at);
  // Returns the index in the history. The outcome is unknown until end().
  [[nodiscard]] std::size_t begin(std::size_t at, Operations operations);
  // `answers` are the replies to the transaction's last operations.
  void end(std::size_t index, Outcome outcome, const std::vector<Reply>& answers);

  struct Place {
    std::uint64_t list = 0;
    std::uint32_t appends = 0;
  };
  const std::uint32_t scripts_percent_;
  std::vector<Key> lists_;  // all lists ever used
  std::vector<Place> places_;
  std::vector<check::Transaction> history_;
  std::uint64_t values_ = 0;
};

}  // namespace ostraka::sim::internal
