// What the engine has of leaderless keyspaces, and the trees over it: a function of the durable
// entries of the journal.
//
// Records go to the engine all the time, trees with checkpoints. Replay from the last one writes
// the same records again and brings the trees to where they were. Where the journal does not join
// up with the engine, trees and the index of what is due are made anew from the records.
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "leaderless/repair/merkle_tree.h"
#include "leaderless/storage/journal.h"
#include "model/ids.h"
#include "port/engine.h"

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

  // False at first, and whenever the engine was opened anew.
  [[nodiscard]] bool is_loaded() const { return is_replayed_ && epoch_ == engine_.epoch(); }
  // Blocks. False: something that was durable here may be gone.
  [[nodiscard]] base::Result<bool> load();
  // All durable entries go to the engine. Requires is_loaded(), as the following do.
  [[nodiscard]] base::Status write_out();
  // The trees go there, too. When the engine has flushed, the journal is not needed up to there.
  [[nodiscard]] base::Result<Ticket> write_checkpoint();

  [[nodiscard]] Ticket written() const { return written_; }
  [[nodiscard]] const MerkleTree& tree(model::KeyspaceId keyspace) const;
  // Encoded.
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
  std::uint64_t epoch_ = 0;  // of the engine, when it was loaded
  bool is_replayed_ = false;
  bool has_lost_ = false;  // and nobody was told yet
  Ticket written_ = 0;
  // Entries up to this one were made for records that the engine may not have had.
  std::optional<Ticket> rebuild_at_;
  std::map<model::KeyspaceId, MerkleTree> trees_;
  std::map<model::KeyspaceId, std::string> definitions_;
};

}  // namespace ostraka::leaderless
