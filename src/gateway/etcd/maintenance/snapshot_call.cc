#include "gateway/etcd/maintenance/snapshot_call.h"

#include "base/budget.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/snapshot/snapshot_writer.h"
#include "gateway/etcd/call/response_limit.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::gateway::etcd_api {
namespace {

using etcd::CommandKind;
using Done = CallResult<void>;

// Bounds the hashing in one turn of the reactor, and stays below gRPC's default message limit.
constexpr std::size_t kSnapshotPartBytes = std::size_t{256} << 10;
constexpr std::size_t kKeysPerRead = 128;  // a transaction's limit before cluster version 6
constexpr std::size_t kMapNodeBytes = 128;
constexpr int kAuthReadsMax = 3;

std::unexpected<grpc::Status> snapshot_failure(grpc::Code code, const std::string& reason) {
  return std::unexpected(grpc::Status{.code = code, .message = "ostraka: " + reason});
}

// The oldest keys of those that it is offered, within a limit on memory.
class OldestKeys {
 public:
  using Position = std::pair<std::int64_t, std::string>;  // mod revision and key

  explicit OldestKeys(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void offer(Position position, std::size_t value_bytes) {
    if (first_left_out_.has_value() && position >= *first_left_out_) {
      return;
    }
    bytes_ += kMapNodeBytes + position.second.size();
    value_bytes_.emplace(std::move(position), value_bytes);
    while (bytes_ > bytes_max_ && value_bytes_.size() > 1) {
      first_left_out_ = std::move(value_bytes_.extract(std::prev(value_bytes_.end())).key());
      bytes_ -= kMapNodeBytes + first_left_out_->second.size();
    }
  }

  // Removes the oldest keys, as many as one read may return.
  std::vector<std::string> take_batch() {
    std::vector<std::string> keys;
    for (std::size_t bytes = 0;
         !value_bytes_.empty() && keys.size() < kKeysPerRead && bytes < kSnapshotPartBytes;) {
      auto oldest = value_bytes_.extract(value_bytes_.begin());
      bytes += oldest.key().second.size() + oldest.mapped();
      keys.push_back(std::move(oldest.key().second));
    }
    return keys;
  }

  [[nodiscard]] bool is_empty() const { return value_bytes_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  // Every offered key before it is included. None: all are.
  [[nodiscard]] const std::optional<Position>& first_left_out() const { return first_left_out_; }

 private:
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::map<Position, std::size_t> value_bytes_;
  std::optional<Position> first_left_out_;
};

class SnapshotStream {
 public:
  // As in etcd, a node without a leader still provides its own state, for a disaster recovery.
  explicit SnapshotStream(TaskCall& call)
      : call_(call),
        context_(call.context()),
        newest_(context_.host.has_leader() ? ReadMode::leader : ReadMode::replica),
        memory_(context_.options.response_budget) {}

  ResponseTask run() {
    OSTRAKA_CO_TRY(co_await call_.execute<etcd::Empty>(CommandKind::check_admin, {}, newest_));
    OSTRAKA_CO_ASSIGN(status_,
                      co_await call_.execute<etcd::StoreStatus>(CommandKind::status, {}, newest_));
    OSTRAKA_CO_ASSIGN(etcd::LeaseTtls leases, co_await read_leases());
    OSTRAKA_CO_ASSIGN(const etcd::UsersAndRoles auth, co_await read_stable_auth());
    writer_.emplace(status_, std::move(leases), auth);
    for (std::optional<OldestKeys::Position> next{std::in_place}; next.has_value();) {
      OldestKeys keys(pass_bytes_max());
      OSTRAKA_CO_TRY(co_await find_keys(*next, &keys));
      while (!keys.is_empty()) {
        OSTRAKA_CO_TRY(co_await send_keys(keys.take_batch()));
      }
      next = keys.first_left_out();
    }
    for (bool is_complete = false; !is_complete;) {
      const base::Result<bool> finished = writer_->finish();
      if (!finished.has_value()) {
        co_return snapshot_failure(grpc::Code::internal, finished.error().context);
      }
      is_complete = *finished;
      co_await send_buffered();
    }
    co_return response_with(writer_->checksum(), 0);
  }

 private:
  // Leaves room for other responses, and for a second snapshot.
  [[nodiscard]] std::size_t pass_bytes_max() const {
    const base::Budget* budget = context_.options.response_budget;
    const std::size_t limit = context_.options.response_bytes_max;
    return (budget == nullptr ? limit : std::min(limit, budget->limit())) / 4;
  }

  Done hold(std::size_t key_bytes) {
    const std::optional<grpc::Status> refusal =
        hold_response(context_, memory_, catalog_bytes_ + key_bytes);
    if (!refusal.has_value()) {
      return {};
    }
    return snapshot_failure(refusal->code,
                            "this node lacks the memory for the snapshot's index, leases and "
                            "roles: try again, or use `ostraka backup create`");
  }

  // Every replica that has the revision gives the same answer.
  template <typename Reply>
  port::Task<CallResult<Reply>> read_at_revision(CommandKind kind, std::string request) {
    CallResult<Reply> reply = co_await call_.execute<Reply>(kind, request, ReadMode::replica);
    if (!reply.has_value() && newest_ != ReadMode::replica) {
      reply = co_await call_.execute<Reply>(kind, request, newest_);
    }
    co_return reply;
  }

  port::Task<CallResult<etcd::LeaseTtls>> read_leases() {
    etcd::LeaseTtls leases;
    etcd::LeaseStepRequest next{.first_id = 0};
    do {
      OSTRAKA_CO_ASSIGN(const auto step, co_await call_.execute<etcd::LeaseStepResponse>(
                                             CommandKind::lease_step, etcd::encode(next), newest_));
      for (const etcd::LeaseRecord& lease : step.leases) {
        leases[lease.id] = lease.granted_ttl;
      }
      catalog_bytes_ += step.leases.size() * kMapNodeBytes / 2;
      OSTRAKA_CO_TRY(hold(0));
      next.first_id = step.next_id;
    } while (next.first_id != 0);
    co_return leases;
  }

  port::Task<Done> read_users(etcd::UsersAndRoles* auth) {
    OSTRAKA_CO_ASSIGN(const auto listed, co_await call_.execute<etcd::AuthUserListResponse>(
                                             CommandKind::user_list, {}, newest_));
    for (const std::string& name : listed.users) {
      const etcd::AuthUserGetRequest request{.name = name};
      OSTRAKA_CO_ASSIGN(auto user, co_await call_.execute<etcd::AuthUserGetResponse>(
                                       CommandKind::user_get, etcd::encode(request), newest_));
      // Without the option no_password, so that a password can be set after the restore.
      auth->users.push_back(
          {.name = name, .roles = std::move(user.roles), .options = etcd::UserAddOptions()});
      catalog_bytes_ += etcd::encode(auth->users.back()).size();
      OSTRAKA_CO_TRY(hold(0));
    }
    co_return Done();
  }

  port::Task<Done> read_roles(etcd::UsersAndRoles* auth) {
    OSTRAKA_CO_ASSIGN(const auto listed, co_await call_.execute<etcd::AuthRoleListResponse>(
                                             CommandKind::role_list, {}, newest_));
    for (const std::string& name : listed.roles) {
      const etcd::AuthRoleGetRequest request{.role = name};
      OSTRAKA_CO_ASSIGN(auto role, co_await call_.execute<etcd::AuthRoleGetResponse>(
                                       CommandKind::role_get, etcd::encode(request), newest_));
      if (name == "root") {
        role.perm.clear();  // implied by the name, and not stored
      }
      auth->roles.push_back({.name = name, .key_permission = std::move(role.perm)});
      catalog_bytes_ += etcd::encode(auth->roles.back()).size();
      OSTRAKA_CO_TRY(hold(0));
    }
    co_return Done();
  }

  // A mixture of two states could grant what neither did.
  port::Task<CallResult<etcd::UsersAndRoles>> read_stable_auth() {
    const std::size_t lease_bytes = catalog_bytes_;
    for (int attempt = 0; attempt < kAuthReadsMax; ++attempt) {
      catalog_bytes_ = lease_bytes;
      OSTRAKA_CO_ASSIGN(const auto before, co_await call_.execute<etcd::AuthStatusResponse>(
                                               CommandKind::auth_status, {}, newest_));
      etcd::UsersAndRoles auth;
      Done read = co_await read_users(&auth);
      if (read.has_value()) {
        read = co_await read_roles(&auth);
      }
      OSTRAKA_CO_ASSIGN(const auto after, co_await call_.execute<etcd::AuthStatusResponse>(
                                              CommandKind::auth_status, {}, newest_));
      if (after.auth_revision == before.auth_revision) {
        OSTRAKA_CO_TRY(read);
        auth.is_enabled = after.enabled;
        co_return auth;
      }
    }
    co_return snapshot_failure(grpc::Code::unavailable, "users or roles keep changing; try again");
  }

  port::Task<Done> find_keys(OldestKeys::Position first, OldestKeys* keys) {
    etcd::RangeStepRequest next{.range = {.key = std::string(1, '\0'),
                                          .range_end = std::string(1, '\0'),
                                          .revision = status_.header.revision,
                                          .min_mod_revision = first.first}};
    do {
      OSTRAKA_CO_ASSIGN(auto step, co_await read_at_revision<etcd::RangeStepResponse>(
                                       CommandKind::range_step, etcd::encode(next)));
      for (etcd::KeyValue& kv : step.kvs) {
        if (OldestKeys::Position position(kv.mod_revision, std::move(kv.key)); position >= first) {
          keys->offer(std::move(position), kv.value.size());
        }
      }
      OSTRAKA_CO_TRY(hold(keys->bytes()));
      next.range.max_mod_revision = keys->first_left_out() ? keys->first_left_out()->first : 0;
      next.resume_key = std::move(step.next_key);
    } while (!next.resume_key.empty());
    co_return Done();
  }

  port::Task<Done> send_keys(std::vector<std::string> keys) {
    etcd::TxnRequest reads;
    for (std::string& key : keys) {
      reads.success.push_back(
          {etcd::RangeRequest{.key = std::move(key), .revision = status_.header.revision}});
    }
    OSTRAKA_CO_ASSIGN(const auto read, co_await read_at_revision<etcd::TxnResponse>(
                                           CommandKind::read_txn, etcd::encode(reads)));
    for (const etcd::ResponseOp& each : read.responses) {
      const auto* range = std::get_if<etcd::RangeResponse>(&each.response);
      if (range == nullptr || range->kvs.size() != 1 || !writer_->add(range->kvs.front())) {
        co_return std::unexpected(status_of_malformed_reply());
      }
    }
    if (writer_->buffered() >= kSnapshotPartBytes) {
      co_await send_buffered();
    }
    co_return Done();
  }

  port::Task<> send_buffered() {
    const std::string bytes = writer_->take();
    for (base::ByteView rest = bytes; !rest.empty();) {
      const base::ByteView part = rest.substr(0, 2 * kSnapshotPartBytes);
      rest.remove_prefix(part.size());
      co_await call_.send_part(response_with(part, rest.size() + writer_->remaining()));
    }
  }

  [[nodiscard]] std::string response_with(base::ByteView blob, std::uint64_t remaining) const {
    return call_.encode_response(etcd::SnapshotResponse{
        .header = status_.header, .remaining_bytes = remaining, .blob = std::string(blob)});
  }

  TaskCall& call_;
  Context& context_;
  const ReadMode newest_;
  base::BudgetShare memory_;
  std::size_t catalog_bytes_ = 0;  // of the leases, users and roles
  etcd::StoreStatus status_;
  std::optional<etcd::SnapshotWriter> writer_;
};

}  // namespace

ResponseTask serve_snapshot(TaskCall* call) {
  SnapshotStream stream(*call);
  co_return co_await stream.run();
}

}  // namespace ostraka::gateway::etcd_api
