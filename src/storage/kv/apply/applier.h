// Applies log entries: decodes them, deduplicates retries, executes the commands, buffers the
// writes and reports the results to the listener.
//
// Threads: the shard's reactor. The listener must not re-enter apply.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/log/entry.h"
#include "port/log_store.h"
#include "storage/kv/apply/sessions.h"
#include "storage/kv/mvcc/mvcc_flush.h"
#include "storage/kv/state/shard_state.h"
#include "storage/kv/txn/participant.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::kv {

class Applier {
 public:
  Applier(ShardState& state, TxnParticipant& steps, Sessions& sessions)
      : state_(state), participant_(steps), sessions_(sessions), mvcc_flush_(state) {}

  [[nodiscard]] base::Status apply(std::span<const port::LogEntry> entries,
                                   ApplyListener& listener);
  // Drops unreported results and any work begun for an entry.
  void reset() {
    drop();
    mvcc_flush_.reset();
    is_inside_entry_ = false;
    suspended_payload_ = {};
  }
  // Whether a failed apply() has left the state with a part of an entry.
  [[nodiscard]] bool is_inside_entry() const { return is_inside_entry_; }

 private:
  // A result queued for delivery in log order.
  struct Notification {
    model::SessionId session;
    model::Serial serial;
    std::optional<base::ErrorCode> error;
    std::size_t offset = 0;  // in arena_
    std::size_t size = 0;
  };

  // An entry of commands, without a reference to the caller's copy.
  struct Commands {
    model::LogIndex index;
    model::Term term;
    codec::EntryHeader header;
    codec::EntryReader reader;
  };

  [[nodiscard]] base::Status apply_shared(std::span<const port::LogEntry> entries,
                                          ApplyListener& listener);
  [[nodiscard]] base::Status apply_manifest_step(codec::EntryReader& reader,
                                                 const port::LogEntry& entry);
  [[nodiscard]] base::Status apply_one(const port::LogEntry& entry, ApplyListener& listener);
  [[nodiscard]] base::Status apply_data(const port::LogEntry& entry, ApplyListener& listener);
  // These two fail with `busy` while the entry is suspended (long_work.h).
  [[nodiscard]] base::Status begin_commands(const port::LogEntry& entry, const Commands& commands,
                                            ApplyListener& listener);
  [[nodiscard]] base::Status resume_commands(ApplyListener& listener);
  [[nodiscard]] base::Status run_commands(Commands commands);
  void write_long_entry();
  [[nodiscard]] base::Status begin_entry(const codec::EntryHeader& header);
  // Returns the errors that the entry's writes could not return themselves.
  [[nodiscard]] base::Status end_commands();
  void note_applied(const port::LogEntry& entry);
  [[nodiscard]] base::Status apply_configuration(const port::LogEntry& entry);
  // Whether a section begins with a command that was applied before.
  [[nodiscard]] bool has_repeats(codec::EntryHeader header, codec::EntryReader reader) const;
  [[nodiscard]] base::Status apply_sections(codec::EntryHeader header, codec::EntryReader& reader,
                                            model::LogIndex index);
  [[nodiscard]] base::Status apply_commands(const codec::EntryHeader& header,
                                            codec::EntryReader& reader, model::LogIndex index);
  [[nodiscard]] base::Status apply_in_session(const codec::EntryHeader& header, SessionHead& head,
                                              codec::EntryReader& reader, model::LogIndex index);
  [[nodiscard]] base::Status raise_cluster_version(codec::EntryReader& reader);
  [[nodiscard]] base::Status define_shard(codec::EntryReader& reader);
  void store_bounds(ApplyListener& listener);
  [[nodiscard]] base::Status split_shard(codec::EntryReader& reader, model::LogIndex index,
                                         ApplyListener& listener);
  // These two run before the entry has any effect, because they may postpone it with `busy`.
  [[nodiscard]] base::Status prepare_merge(codec::EntryReader reader, ApplyListener& listener);
  [[nodiscard]] base::Status prepare_flush(const codec::EntryReader& reader, model::LogIndex index,
                                           ApplyListener& listener);
  [[nodiscard]] base::Status merge_shards(codec::EntryReader& reader, model::LogIndex index,
                                          ApplyListener& listener);
  // Executes one command into reply_; empty when it cannot be decoded.
  [[nodiscard]] base::Status execute(base::ByteView command, model::LogIndex index);
  [[nodiscard]] base::Status replay_result(const codec::EntryHeader& header,
                                           const SessionHead& head, model::Serial serial);
  void fail_all_commands(const codec::EntryHeader& header, base::ErrorCode error);
  // Requires a copy of reply_ at the end of the arena.
  void queue_result(model::SessionId session, model::Serial serial);
  // Hands the buffered writes to the engine if they exceed their limit.
  [[nodiscard]] base::Status flush_if_full();
  [[nodiscard]] base::Status report_state_hash(model::LogIndex index, ApplyListener& listener);
  [[nodiscard]] base::Status begin_check(codec::EntryReader& reader, model::LogIndex index);
  void deliver(ApplyListener& listener);
  void deliver_results(std::size_t count, ApplyListener& listener);
  void drop();

  ShardState& state_;
  TxnParticipant& participant_;
  Sessions& sessions_;
  MvccFlush mvcc_flush_;
  bool is_inside_entry_ = false;  // meaningful only with shared storage
  base::Buffer suspended_payload_;
  std::vector<codec::Operation> decoded_;
  std::string reply_;
  std::size_t entry_result_bytes_ = 0;  // of the commands that the current entry has executed
  std::string arena_;                   // bytes of the undelivered results
  std::vector<Notification> notifications_;
};

}  // namespace ostraka::kv
