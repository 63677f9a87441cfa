#include "gateway/etcd/call/keyspace_client.h"

#include "base/assert.h"
#include "codec/etcd/reply_head.h"

#include <algorithm>
#include <list>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::etcd_api {
namespace {

// Higher: more memory after a burst of reads. Lower: a burst opens more router sessions.
constexpr std::size_t kIdleReadSessionsMax = 1024;

constexpr std::pair<base::ErrorCode, etcd::Error> kEquivalents[] = {
    {base::ErrorCode::deadline_exceeded, etcd::Error::timeout},
    {base::ErrorCode::no_leader, etcd::Error::no_leader},
    {base::ErrorCode::no_quorum, etcd::Error::no_leader},
    {base::ErrorCode::not_leader, etcd::Error::no_leader},
    {base::ErrorCode::shutting_down, etcd::Error::stopped},
    {base::ErrorCode::busy, etcd::Error::too_many_requests},
    {base::ErrorCode::disk_full, etcd::Error::no_space},
    {base::ErrorCode::too_large, etcd::Error::request_too_large},
};

Outcome outcome_of(const base::Result<std::string>& results, bool is_write) {
  if (!results.has_value()) {
    const base::ErrorCode code = results.error().code;
    return {.status = status_of(results.error(), is_write),
            .is_cluster_closed =
                code == base::ErrorCode::lock_not_held || code == base::ErrorCode::loading};
  }
  const base::Result<etcd::Reply> reply = etcd::decode_shard_results(*results);
  if (!reply.has_value()) {
    // A reply that this node cannot read may be that of a successful write.
    const bool is_unreadable = reply.error().code == base::ErrorCode::malformed ||
                               reply.error().code == base::ErrorCode::format_unknown;
    return {.status = is_write && is_unreadable ? status_of(etcd::Error::timeout)
                                                : status_of(reply.error(), is_write)};
  }
  if (reply->error == etcd::Error::none) {
    return {.body = reply->body};
  }
  Outcome refused{.status = status_of(reply->error), .error = reply->error};
  // etcd's own texts must stay exact.
  if (reply->error >= etcd::Error::malformed && !reply->body.empty()) {
    refused.status.message.append(": ").append(reply->body);
  }
  return refused;
}

// NOLINTNEXTLINE(misc-no-recursion): the decoder limits the depth
bool has_put(const etcd::TxnRequest& txn) {
  const auto puts = [](const etcd::RequestOp& operation) {  // NOLINT(misc-no-recursion)
    const auto* const nested = std::get_if<etcd::TxnRequest>(&operation.request);
    return nested != nullptr ? has_put(*nested)
                             : std::holds_alternative<etcd::PutRequest>(operation.request);
  };
  return std::ranges::any_of(txn.success, puts) || std::ranges::any_of(txn.failure, puts);
}

// The requests that etcd refuses above its quota.
bool adds_data(const etcd::Command& command) {
  if (command.kind == etcd::CommandKind::txn) {
    const auto txn = etcd::decode<etcd::TxnRequest>(command.request);
    return txn.has_value() && has_put(*txn);
  }
  return command.kind == etcd::CommandKind::put || command.kind == etcd::CommandKind::lease_grant;
}

Outcome refusal_of_standby() {
  return {.status = {.code = grpc::Code::failed_precondition,
                     .message = "ostraka: this cluster is a standby, so a linearizable read could "
                                "be stale; use the primary cluster, or a serializable read"}};
}

}  // namespace

grpc::Status status_of(etcd::Error error) {
  return {.code = static_cast<grpc::Code>(etcd::grpc_code_of(error)),
          .message = std::string(etcd::text_of(error))};
}

grpc::Status status_of(const base::Error& error, bool is_write) {
  const bool is_indefinite = base::certainty_of(error.code) == base::Certainty::indefinite;
  if (is_write && is_indefinite) {
    return status_of(etcd::Error::timeout);
  }
  for (const auto& [code, equivalent] : kEquivalents) {
    if (error.code == code) {
      return status_of(equivalent);
    }
  }
  // Every node of a standby cluster gives this answer, so clients must not retry on another.
  if (error.code == base::ErrorCode::read_only) {
    return {.code = grpc::Code::failed_precondition, .message = "ostraka: " + error.to_string()};
  }
  // After `unavailable`, clients repeat a read on another node.
  const bool may_pass = is_indefinite || base::is_retryable(error.code);
  return {.code = may_pass ? grpc::Code::unavailable : grpc::Code::internal,
          .message = "ostraka: " + error.to_string()};
}

grpc::Status status_of_malformed_reply() {
  return {.code = grpc::Code::internal,
          .message = "ostraka: cannot decode the store's reply; the request may have taken effect"};
}

// A router session keeps its calls in order. All writes therefore share one session, and each read
// borrows a session that has no other call.
class KeyspaceClient::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(port::Executor& executor, router::Router& router, const Options& options, Stats& stats)
      : executor_(executor), router_(router), options_(options), stats_(stats) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  // A session completes its calls when it is destroyed, so the sessions go first.
  ~Impl() {
    write_session_.reset();
    for (Request& request : requests_) {
      request.read_session.reset();
      if (request.ticket != nullptr) {
        request.ticket->request = nullptr;
      }
    }
  }

  Pending send(const etcd::Command& command, OnOutcome on_outcome, ReadMode mode) {
    Request& request =
        add_request(base::Buffer::take(etcd::encode_shard_command(options_.keyspace, command)),
                    executor_.now() + options_.request_timeout);
    request.read_only = etcd::is_read(command.kind);
    if (request.read_only) {
      request.mode = mode;
      request.revision_min = highest_revision_;
      request.was_standby = mode == ReadMode::linearizable && options_.is_standby();
      if (mode != ReadMode::linearizable && mode != ReadMode::leader) {
        request.consistency.kind = router::ConsistencyKind::stale;
      }
    }
    auto ticket = std::make_unique<Ticket>(request, std::move(on_outcome));
    if (!request.read_only && options_.is_full() && adds_data(command)) {
      request.complete(base::fail(base::ErrorCode::disk_full));
    } else {
      submit(request);
    }
    return ticket;
  }

  [[nodiscard]] std::int64_t highest_revision() const { return highest_revision_; }
  [[nodiscard]] std::size_t in_flight() const { return requests_.size(); }

 private:
  struct Ticket;

  struct Request final : router::Call {
    explicit Request(Impl& client) : owner(client) {}
    void complete(const base::Result<base::ByteView>& answer) override {
      if (!answer.has_value()) {
        results = std::unexpected(answer.error());
      } else if (read_only && !owner.has_room_for_results()) {
        results = base::fail(base::ErrorCode::busy);
      } else {
        results->assign(*answer);
        owner.completed_bytes_ += answer->size();
      }
      owner.on_complete(*this);
    }

    Impl& owner;
    std::list<Request>::iterator position;
    Ticket* ticket = nullptr;  // null: cancelled
    std::unique_ptr<router::Session> read_session;
    base::Result<std::string> results;
    ReadMode mode = ReadMode::leader;
    std::int64_t revision_min = 0;  // for a serializable read
    bool was_standby = false;       // when a linearizable read was sent
    bool is_pending_write = false;
  };

  struct Ticket final : PendingOperation {
    Ticket(Request& sent, OnOutcome callback) : request(&sent), on_outcome(std::move(callback)) {
      sent.ticket = this;
    }
    ~Ticket() override {
      if (request != nullptr) {
        request->ticket = nullptr;
      }
    }

    Request* request;  // null: finished
    OnOutcome on_outcome;
  };

  Request& add_request(base::Buffer command, base::Instant deadline) {
    Request& request = requests_.emplace_back(*this);
    request.position = std::prev(requests_.end());
    request.command = std::move(command);
    request.deadline = deadline;
    // Other calls of this turn can then share the write's log entry.
    request.is_followed = true;
    return request;
  }

  void submit(Request& request) {
    ++(request.read_only ? stats_.reads : stats_.writes);
    request.is_pending_write = !request.read_only;
    stats_.pending_writes += request.is_pending_write ? 1 : 0;
    session_for(request).submit(request);
  }

  void repeat_at_leader(Request& local) {
    Request& request = add_request(std::move(local.command), local.deadline);
    request.read_only = true;
    request.ticket = std::exchange(local.ticket, nullptr);
    request.ticket->request = &request;
    submit(request);
  }

  router::Session& session_for(Request& request) {
    if (!request.read_only) {
      if (write_session_ == nullptr) {
        write_session_ = router_.open_session();
      }
      return *write_session_;
    }
    if (idle_read_sessions_.empty()) {
      request.read_session = router_.open_session();
    } else {
      request.read_session = std::move(idle_read_sessions_.back());
      idle_read_sessions_.pop_back();
    }
    return *request.read_session;
  }

  // Thousands of reads can complete in one turn, before any memory budget sees their results.
  [[nodiscard]] bool has_room_for_results() const {
    return completed_bytes_ < options_.response_bytes_max;
  }

  // The callback runs later, so that neither the router nor the sender is re-entered, and so that a
  // read of many steps lets other work run between them.
  void on_complete(Request& request) {
    completed_.push_back(&request);
    if (completed_.size() == 1) {
      executor_.post([weak = weak_from_this()] {
        if (const std::shared_ptr<Impl> self = weak.lock()) {
          self->deliver_completed();
        }
      });
    }
  }

  void deliver_completed() {
    completed_bytes_ = 0;
    for (Request* request : std::exchange(completed_, {})) {
      deliver(*request);
      requests_.erase(request->position);
    }
  }

  void deliver(Request& request) {
    stats_.pending_writes -= request.is_pending_write ? 1 : 0;
    if (request.read_session != nullptr && idle_read_sessions_.size() < kIdleReadSessionsMax) {
      idle_read_sessions_.push_back(std::move(request.read_session));
    }
    Outcome outcome = outcome_of(request.results, !request.read_only);
    const auto head = etcd::decode<etcd::ReplyHead>(outcome.body).value_or(etcd::ReplyHead());
    const std::int64_t revision = head.header.has_value() ? head.header->revision : 0;
    highest_revision_ = std::max(highest_revision_, revision);
    const bool is_refused = outcome.error != etcd::Error::none;
    // A refusal has no revision. The replica may lack the requested revision or the caller's login.
    const bool may_be_behind = outcome.ok() ? revision < request.revision_min
                                            : is_refused && outcome.error != etcd::Error::compacted;
    if (request.mode == ReadMode::serializable && may_be_behind && request.ticket != nullptr) {
      repeat_at_leader(request);
      return;
    }
    if (request.mode == ReadMode::linearizable && (outcome.ok() || is_refused) &&
        (request.was_standby || head.is_standby)) {
      outcome = refusal_of_standby();
    }
    if (!request.read_only && !outcome.ok() &&
        outcome.status.message == etcd::text_of(etcd::Error::timeout)) {
      ++stats_.unknown_outcomes;
    }
    if (Ticket* ticket = std::exchange(request.ticket, nullptr)) {
      ticket->request = nullptr;
      OnOutcome on_outcome = std::move(ticket->on_outcome);
      on_outcome(outcome);
    }
  }

  port::Executor& executor_;
  router::Router& router_;
  const Options& options_;
  Stats& stats_;
  std::int64_t highest_revision_ = 0;
  std::list<Request> requests_;
  std::vector<Request*> completed_;
  std::size_t completed_bytes_ = 0;  // of their results
  std::unique_ptr<router::Session> write_session_;
  std::vector<std::unique_ptr<router::Session>> idle_read_sessions_;
};

KeyspaceClient::KeyspaceClient(port::Executor& executor, router::Router& router,
                               const Options& options, Stats& stats)
    : impl_(std::make_shared<Impl>(executor, router, options, stats)) {}

KeyspaceClient::~KeyspaceClient() {
  OSTRAKA_ASSERT(impl_.use_count() == 1, "destroyed from one of its callbacks");
}

Pending KeyspaceClient::send(const etcd::Command& command, OnOutcome on_outcome, ReadMode mode) {
  if (!is_replica_caught_up_ && (mode == ReadMode::serializable || mode == ReadMode::replica)) {
    mode = ReadMode::leader;
  }
  return impl_->send(command, std::move(on_outcome), mode);
}

std::int64_t KeyspaceClient::highest_revision() const { return impl_->highest_revision(); }

std::size_t KeyspaceClient::in_flight() const { return impl_->in_flight(); }

}  // namespace ostraka::gateway::etcd_api
