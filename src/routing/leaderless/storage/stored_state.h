// The leaderless data in the engine and the Merkle trees over it, both derived from the durable
// journal entries.
//
// Records are written to the engine continuously, and trees at checkpoints. Replay from the last
// checkpoint rewrites the same records and restores the trees. If there is a gap between the engine
// and the journal, the trees and the expiry index are rebuilt from the records. Threads: one
// reactor.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "port/engine.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/storage/journal.h"

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::leaderless {

class StoredState {
 public:
  StoredState(port::Engine& engine, Journal& journal) : engine_(engine), journal_(journal) {}

  // False at first, and after the engine was reopened.
  [[nodiscard]] bool is_loaded() const { return is_replayed_ && epoch_ == engine_.epoch(); }
  // Blocks. Returns false if data that was durable on this node may have been lost.
  [[nodiscard]] base::Result<bool> load();
  // Writes all durable entries to the engine. This and the following methods require is_loaded().
  [[nodiscard]] base::Status write_out();
  // Also writes the trees. Once the engine has flushed, the journal can be dropped up to the
  // ticket.
  [[nodiscard]] base::Result<Ticket> write_checkpoint();

  [[nodiscard]] Ticket written() const { return written_; }
  [[nodiscard]] const MerkleTree& tree(model::KeyspaceId keyspace) const;
  // The encoded definitions.
  [[nodiscard]] const std::map<model::KeyspaceId, std::string>& definitions() const {
    return definitions_;
  }

 private:
  [[nodiscard]] base::Status read_checkpoint();
  [[nodiscard]] base::Status read_rows();
  [[nodiscard]] base::Status write(std::span<const Change> changes, Ticket up_to);
  void note(const Change& change);
  [[nodiscard]] base::Status rebuild(model::KeyspaceId keyspace);

  port::Engine& engine_;
  Journal& journal_;
  std::uint64_t epoch_ = 0;  // the engine's epoch at load time
  bool is_replayed_ = false;
  bool has_lost_ = false;  // and the loss has not been reported yet
  Ticket written_ = 0;
  // Entries up to this ticket were based on records that the engine may not have had.
  std::optional<Ticket> rebuild_at_;
  std::map<model::KeyspaceId, MerkleTree> trees_;
  std::map<model::KeyspaceId, std::string> definitions_;
};

}  // namespace ostraka::leaderless
