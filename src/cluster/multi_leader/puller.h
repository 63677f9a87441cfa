// Pulls the cells of one neighbour, and merges them into the local keyspace.
//
// A batch of replies is one transaction, which also advances the link's progress record. Readers
// therefore see the neighbour's writes in its order and its transactions whole, and a deposed
// leader of the meta shard merges nothing. After any error the puller starts again from the record.
//
// Threads: one reactor. The host outlives it. Destruction runs no callbacks.
#pragma once

#include "base/result.h"
#include "cluster/multi_leader/host.h"
#include "cluster/multi_leader/local_keyspace.h"
#include "cluster/multi_leader/messages.h"
#include "cluster/multi_leader/status.h"
#include "model/directory.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::multi_leader {

// One merge operation per key, as codec::MergeCellsStep describes. The cells must be well formed.
void add_merges(const std::vector<PullReply>& replies, model::KeyspaceId keyspace,
                const std::string& source, model::ClusterVersion version,
                codec::CommandBuilder& command);

class Puller {
 public:
  Puller(const Host& host, const model::KeyspaceRecord& keyspace, std::string neighbour,
         std::vector<std::string> addresses);

  // As stored in the meta shard.
  [[nodiscard]] const LinkProgress& progress() const { return saved_; }
  [[nodiscard]] LinkStatus status() const;
  // Starts a new copy if the local keyspace has gone through an unsafe recovery.
  void check_intact(Timestamp intact_since);

 private:
  struct Received {
    PullReply reply;
    base::Instant at;
  };

  void load();
  void open_session(const codec::CellPage& local);
  void pull();
  void on_reply(const base::Result<std::string>& bytes);
  void merge_next();
  [[nodiscard]] base::Status note_commit(const LinkProgress& record, base::ByteView results);
  void note_merged(std::optional<base::Instant> complete_as_of);
  void restart_after(const base::Error& error);
  void end_session();

  const Host& host_;
  const std::string neighbour_;
  std::vector<std::string> addresses_;  // the first is in use
  LocalKeyspace local_;
  PullRequest request_;
  const std::unique_ptr<port::Timer> retry_;
  base::Duration retry_after_;

  std::unique_ptr<standby::Link> link_;  // null between sessions
  std::map<std::uint64_t, Received> received_;
  std::uint64_t next_sequence_ = 0;
  bool is_committing_ = false;

  std::int64_t version_ = 0;  // of the record
  LinkProgress saved_;
  LinkProgress progress_;  // the next commit stores it
  // Not valid here yet. It is not replaced, because under load the latest is always ahead.
  std::optional<Knowledge> pending_;

  LinkStatus::State state_ = LinkStatus::State::connecting;
  std::string error_;
  std::optional<base::Instant> complete_as_of_;
};

}  // namespace ostraka::multi_leader
