// Leaderless reads and writes: coordinates one quorum operation on one key, in the style of Dynamo.
//
// 1. A node that does not own the key forwards the request to a live owner, if there is one.
// 2. Read round: the coordinator asks all live owners, and merges the records until R have replied.
//    It asks no other node if its own record completes the quorum.
// 3. A write builds a new record from the merged and the local record, and succeeds when W replicas
//    have stored it durably. If a read finds that the replicas differ, it first stores the merged
//    record on R replicas (read repair), so that a later read cannot miss what it returned.
//
// Invariants:
// - A replica counts towards a read or a write only when its record is durable. The read round of
//   a write is exempt, because the new record includes the records that were read.
// - Replies count only in the epoch in which they were requested.
// - A write creates its version once; retries only resend the same record.
// - A forwarded write is made under a lease from the forwarding node (forwarding.cc), which reports
//   no unknown outcome before the lease ends. So a delayed write cannot read and overwrite the
//   client's next write.
//
// Failures:
// - Too few owners are live: fallback replicas count in their place (sloppy quorum) at the levels
//   `usual` and `one`. If there are still too few, the request fails with no_quorum.
// - A request or reply is lost: the request is resent after a reconnect or after kRetryInterval.
// - The write round fails: the outcome is unknown. The write is not rolled back, and repair spreads
//   it from any replica that has it.
// - The epoch changes: the current round restarts with the new owners.
// - The owner that coordinates a forwarded write is lost: the write is forwarded again if it cannot
//   have been made. Otherwise the outcome is unknown.
//
// Design: docs/design/0022. Threads: one reactor. Every request ends by its deadline.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "port/cold_read.h"
#include "routing/leaderless/backup/backup_scanner.h"
#include "routing/leaderless/internal/context.h"
#include "routing/leaderless/requests/quorum.h"
#include "routing/leaderless/requests/suspended_messages.h"
#include "routing/router/router.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {

struct Request {
  base::Buffer command;  // owns the bytes that the operation points to
  codec::Operation operation;
  router::ConsistencyLevel level = router::ConsistencyLevel::usual;
  base::Instant deadline;
  bool is_forwarded = false;
  // For a forwarded write: the node that grants its lease, and the write's identifier on that node.
  model::NodeId grantor = {};
  std::uint64_t grantor_id = 0;
};

inline constexpr base::Duration kRetryInterval = base::Duration::milliseconds(500);

[[nodiscard]] inline bool may_write(const Request& request) {
  return !codec::is_read(request.operation.code);
}

class Coordinator {
 public:
  using OnDone = std::move_only_function<void(base::Result<std::string>, router::QuorumAcks)>;

  Coordinator(Context& context, BackupScanner& backup_scanner, const SuspendedMessages& suspended)
      : context_(context), backup_scanner_(backup_scanner), suspended_(suspended) {}

  // May call `on_done` synchronously.
  void start(Request request, OnDone on_done);
  void on_forward(model::NodeId from, const Message& message);
  void on_answer(model::NodeId from, const Message& answer);
  void on_lease_request(model::NodeId from, const Message& request);
  void on_lease_reply(model::NodeId from, const Message& reply);
  void on_durable();
  // A suspended message was handled or dropped.
  void on_resumed();
  // The connection has changed, so messages to or from the node may have been lost.
  void on_connection(model::NodeId node);
  // The keyspace has a new epoch, or was dropped.
  void on_defined(model::KeyspaceId keyspace);
  // Call several times a second.
  void tick();
  void stop();

 private:
  enum class Phase : std::uint8_t {
    resting,
    forwarded,
    scanning,
    fetching,  // the local record, from the disk
    reading,
    repairing,
    writing
  };
  // The state of one attempt to have an owner coordinate the request.
  struct Forwarding {
    model::NodeId to = {};
    bool needs_lease = false;
    bool may_have_written = false;
    bool is_lost = false;             // no further lease is granted
    base::Instant leased_until = {};  // the owner may make the write until then
  };
  struct Run {
    Request request;
    OnDone on_done;
    std::uint32_t partition = 0;
    Phase phase = Phase::resting;
    Quorum quorum = {};
    Record record = {};      // the merge of all records read
    CachedRecord kept = {};  // while reading: the local record; later: the record to store
    std::string results = {};
    Forwarding forwarding = {};
    std::vector<model::NodeId> unable = {};  // owners that could not coordinate the request
    base::Instant lease_asked_at = {};       // while reading, if Request::grantor is set
    base::Instant lease_ends = {};
    base::Instant began = {};
    base::Instant requested_at = {};
    std::optional<base::Error> refusal = {};  // the last refusal by a replica
    std::optional<HlcTimestamp> floor = {};   // set when all owners are read in order to raise it
    bool may_fold = true;
    port::ColdRead cold = {};
  };
  // Keyed by the identifier of the current round, so that replies to earlier rounds are ignored.
  using Runs = std::map<std::uint64_t, Run>;
  using At = Runs::iterator;

  [[nodiscard]] At renumber(At at);
  void for_each_run(const std::function<void(At)>& work);
  void begin(At at);
  [[nodiscard]] model::NodeId better_coordinator(const Run& run, const Keyspace& keyspace) const;
  void forward(At at, const Keyspace& keyspace, model::NodeId to);
  void on_forwarded_answer(At at, const Message& answer);
  void on_coordinator_lost(At at);
  void check_forwarded(At at);
  void request_lease(At at, const Keyspace& keyspace);
  [[nodiscard]] bool lacks_lease(const Run& run) const;
  [[nodiscard]] bool has_waited_for_lease(const Run& run) const;
  [[nodiscard]] Keyspace& keyspace_of(const Run& run) const;
  // Whether `read` had all its data. If not, the run's phase continues when the data has arrived.
  template <typename Read>
  [[nodiscard]] bool has_read(At at, Read read);
  [[nodiscard]] bool has_own_record(At at);
  void on_fetched(std::uint64_t id);
  void scan(At at);
  void begin_reading(At at, const Keyspace& keyspace);
  void begin_storing(At at, const Keyspace& keyspace);
  void advance(At at);
  [[nodiscard]] QuorumStatus select_participants(Run& run, const Keyspace& keyspace) const;
  void request_local(At at, const Keyspace& keyspace, Participant& participant);
  void request_remote(At at, const Keyspace& keyspace);
  void on_read(At at, Keyspace& keyspace, router::QuorumAcks reached);
  [[nodiscard]] base::Status check_write_quorum(const Run& run, const Keyspace& keyspace) const;
  [[nodiscard]] base::Result<bool> write(Run& run, Keyspace& keyspace);
  void advance_run(At at);
  void give_up(At at, const base::Error& reason);
  void succeed(At at, router::QuorumAcks reached);
  void finish(At at, base::Result<std::string> results, router::QuorumAcks reached);

  Context& context_;
  BackupScanner& backup_scanner_;
  const SuspendedMessages& suspended_;
  Runs runs_;
  // Scans that wait for the messages suspended before them: that number, and the round identifier.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> awaiting_puts_;
  std::vector<std::pair<Ticket, std::uint64_t>> awaiting_disk_;  // ticket and round identifier
  std::size_t bytes_ = 0;  // total size of the operations in runs_
  bool is_stopped_ = false;
};

}  // namespace ostraka::leaderless
