// One operation on one key, from its arrival to its result.
//
// A node that is no owner passes it on to one, if any is there. Then a round reads R copies. A
// write makes a new record of what they and this node have, and a second round waits until W copies
// have that. A read whose copies differ waits in the same way for R.
//
// A forwarded write is made under a lease from the node that forwarded it, which does not report an
// unknown outcome before that lease ends. So a write that was held up cannot read, and replace, the
// client's next one. The forwarding node's part is in forwarding.cc.
// Threads: one reactor. Every request ends, within its deadline.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "leaderless/backup/backup_scanner.h"
#include "leaderless/internal/context.h"
#include "leaderless/requests/quorum.h"
#include "router/router.h"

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
  base::Buffer command;  // has what the operation points to
  codec::Operation operation;
  router::ConsistencyLevel level = router::ConsistencyLevel::usual;
  base::Instant deadline;
  bool is_forwarded = false;
  // Of a forwarded write: who grants its lease, and the identifier that the write has there.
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

  Coordinator(Context& context, BackupScanner& backup_scanner)
      : context_(context), backup_scanner_(backup_scanner) {}

  // May call back from within.
  void start(Request request, OnDone on_done);
  void on_forward(model::NodeId from, const Message& message);
  void on_answer(model::NodeId from, const Message& answer);
  void on_lease_request(model::NodeId from, const Message& request);
  void on_lease_reply(model::NodeId from, const Message& reply);
  void on_durable();
  // What was sent to it, or by it, may be lost.
  void on_connection(model::NodeId node);
  // It has another epoch, or is gone.
  void on_defined(model::KeyspaceId keyspace);
  // Several times a second.
  void tick();
  void stop();

 private:
  enum class Phase : std::uint8_t { resting, forwarded, scanning, reading, repairing, writing };
  // Of one attempt to have an owner coordinate the request.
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
    Record record = {};      // all that has been read
    CachedRecord kept = {};  // reading: the copy here; later what is to be stored
    std::string results = {};
    Forwarding forwarding = {};
    std::vector<model::NodeId> unable = {};  // owners that could not coordinate it
    base::Instant lease_asked_at = {};       // reading, with Request::grantor
    base::Instant lease_ends = {};
    base::Instant began = {};
    base::Instant requested_at = {};
    std::optional<base::Error> refusal = {};  // the last one of a copy
    std::optional<HlcTimestamp> floor = {};   // reading all owners, so that it may be raised
    bool may_fold = true;
  };
  // By the identifier of the present round, so that answers to earlier ones find nothing.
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
  Runs runs_;
  std::vector<std::pair<Ticket, std::uint64_t>> awaiting_disk_;  // and the round
  std::size_t bytes_ = 0;                                        // of the operations of runs_
  bool is_stopped_ = false;
};

}  // namespace ostraka::leaderless
