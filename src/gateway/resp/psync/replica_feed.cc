#include "gateway/resp/psync/replica_feed.h"

#include "codec/resp/resp_number.h"
#include "gateway/resp/acl/authentication.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr base::Duration kReplicaTickInterval = base::Duration::seconds(1);
// Redis' default repl-timeout. A replica acknowledges each second, and sends newlines as it loads.
constexpr base::Duration kReplicaSilenceMax = base::Duration::seconds(60);
// The stream reports no progress below its own high-water mark, so a slow replica is polled.
constexpr base::Duration kReplicaRetryPause = base::Duration::milliseconds(4);
constexpr std::size_t kReplicaUnreadBytesMax = std::size_t{1} << 20;
// The work of one turn. Other clients wait meanwhile.
constexpr std::size_t kReplicaTurnBytes = std::size_t{256} << 10;
constexpr int kReplicaTurnSteps = 2'000;

}  // namespace

std::string replica_permission_error(ServerContext& server, const ClientState& client,
                                     const FollowedDatabases& databases) {
  constexpr std::array<base::ByteView, 3> kPsync{"psync", "?", "-1"};
  std::string refusal = permission_error(server, client, spec_of(CommandId::psync), kPsync);
  if (refusal.empty()) {
    refusal = all_keys_permission_error(server, client, "*");
  }
  for (std::size_t i = 0; refusal.empty() && i < databases.size(); ++i) {
    refusal = database_permission_error(server, client, databases[i].keyspace.database, "*");
  }
  return refusal;
}

ReplicaFeed::ReplicaFeed(ServerContext& server, const ClientState& client, ReplicaStart start)
    : server_(server),
      client_(client),
      source_(std::move(start.source)),
      history_(std::make_shared<ReplicaHistory>(std::move(start.id), source_.databases)),
      timer_(server.executor.make_timer([this] { run(); })),
      tick_at_(server.executor.now() + kReplicaTickInterval),
      offset_(start.continued_offset.value_or(0)),
      acknowledged_(offset_),
      writer_(draw_replication_secret(server), out_,
              {.has_field_ttls = client.sync.has_field_ttls}) {
  libraries_.emplace(server.executor, server.router, [this] { wake(); });
  libraries_->poll();
  if (start.continued_offset.has_value()) {
    go_online();
  } else {
    copy_.emplace(server.executor, server.router, source_, out_, [this] { wake(); });
  }
  wake();
}

void ReplicaFeed::wake() { timer_->arm(server_.executor.now()); }

void ReplicaFeed::stop() {
  if (copy_.has_value()) {
    end_copy();
  }
  phase_ = Phase::stopped;
  timer_->disarm();
  libraries_.reset();
  merge_.reset();
  database_check_.cancel();
}

void ReplicaFeed::end_copy() {
  copy_.reset();
  server_.replicas->submit(source_.lease(0));
}

void ReplicaFeed::go_online() {
  phase_ = Phase::online;
  // The first noted offset follows them, so a replica that lacks some gets a new copy.
  out_ = std::exchange(field_ttls_, {});
  merge_.emplace(*server_.options.changes, source_.databases, source_.timestamp,
                 [this] { wake(); });
  note_offset();
}

void ReplicaFeed::on_request(Arguments args) {
  const bool is_ack = args.size() >= 3 && equals_ignoring_case(args[0], "replconf") &&
                      equals_ignoring_case(args[1], "ack");
  const auto offset = is_ack ? codec::parse_resp_unsigned(args[2]) : std::nullopt;
  if (!offset.has_value()) {  // a reply would be taken for a command
    error_ = {base::ErrorCode::unsupported, "a replica may send only REPLCONF ACK"};
    wake();
    return;
  }
  acknowledged_ = *offset;
  history_->forget_before(*offset);
  if (phase_ == Phase::loading && out_.empty()) {
    go_online();
    wake();
  }
}

// Only this function sends or disconnects, because either may stop the feed.
void ReplicaFeed::run() {
  const base::Instant now = server_.executor.now();
  base::Result<bool> has_more = true;
  if (const base::Status ticked = now < tick_at_ ? base::Status() : tick(); !ticked.has_value()) {
    error_ = ticked.error();
  }
  const bool can_send = client_.replica_link->can_send(kReplicaUnreadBytesMax);
  for (int steps = 0; can_send && !error_.has_value() && has_more.value_or(false) &&
                      steps < kReplicaTurnSteps && out_.size() < kReplicaTurnBytes;
       ++steps) {
    has_more = produce();
  }
  if (!has_more.has_value()) {
    error_ = has_more.error();
  }
  if (error_.has_value()) {
    disconnect(*error_);
    return;
  }
  const bool is_busy = *has_more || out_.size() - sent_bytes_ > kReplicaUnreadBytesMax;
  timer_->arm(!can_send ? now + kReplicaRetryPause : is_busy ? now : tick_at_);
  if (can_send && !out_.empty()) {
    send();
  }
}

void ReplicaFeed::disconnect(const base::Error& reason) {
  const bool is_silent = reason.code == base::ErrorCode::deadline_exceeded;
  const bool is_explained = is_silent || reason.code == base::ErrorCode::unsupported;
  server_.replicas->note_error(
      fmt::format("{}: {}", client_.address, is_explained ? reason.context : reason.to_string()));
  if (!is_silent) {
    history_->clear();  // continuing would meet the same error
  }
  client_.replica_link->disconnect();
}

// A large value goes in pieces, because a connection limits its unread output.
void ReplicaFeed::send() {
  const base::ByteView piece = base::ByteView(out_).substr(sent_bytes_, kReplicaUnreadBytesMax);
  sent_bytes_ += piece.size();
  copied_at_ = phase_ == Phase::online ? copied_at_ : server_.executor.now();
  client_.replica_link->send(piece);
  if (sent_bytes_ == out_.size()) {
    offset_ += phase_ == Phase::online ? out_.size() : 0;
    sent_bytes_ = 0;
    out_.clear();
    if (out_.capacity() > 2 * kReplicaUnreadBytesMax) {
      out_.shrink_to_fit();
    }
  }
}

base::Status ReplicaFeed::tick() {
  const base::Instant now = server_.executor.now();
  tick_at_ = now + kReplicaTickInterval;
  if (std::string refusal = replica_permission_error(server_, client_, source_.databases);
      !refusal.empty()) {
    return base::fail(base::ErrorCode::unsupported, std::move(refusal));
  }
  if (!copy_.has_value() && now - std::max(client_.last_active, copied_at_) >= kReplicaSilenceMax) {
    return base::fail(base::ErrorCode::deadline_exceeded, "the replica does not acknowledge");
  }
  libraries_->poll();
  if (database_check_.empty() && client_.sync.selection.empty()) {
    database_check_.spawn(check_databases());
  }
  if (copy_.has_value()) {
    return copy_->tick();
  }
  if (phase_ == Phase::online && out_.empty()) {
    append_replica_command(out_, {"PING"});
    note_offset();
  }
  return {};
}

// Without this, a replica would silently lack a database that gets its first key later. Errors
// that may pass are left to the next check.
port::Task<> ReplicaFeed::check_databases() {
  const auto submit = [this](codec::CommandBuilder command) {
    return router::ShardClient(server_.router)
        .call(std::move(command), server_.executor.now() + server_.options.call_deadline);
  };
  const auto databases = co_await find_followed_databases(&server_, {}, submit);
  if (databases.has_value() && *databases != source_.databases) {
    error_ = {base::ErrorCode::unsupported, "other databases have a change stream now"};
  } else if (!databases.has_value() && !base::is_retryable(databases.error().code)) {
    error_ = databases.error();
  }
  wake();
}

base::Result<bool> ReplicaFeed::produce() {
  return phase_ == Phase::online    ? produce_commands()
         : phase_ == Phase::loading ? base::Result<bool>(false)
                                    : produce_copy();
}

base::Result<bool> ReplicaFeed::produce_copy() {
  if (phase_ == Phase::preparing) {
    auto libraries = libraries_->take();
    if (!libraries.has_value()) {
      return false;
    }
    OSTRAKA_ASSIGN(const LibraryWatch::Sources sources, *std::move(libraries));
    OSTRAKA_TRY(
        copy_->begin(draw_replication_secret(server_), sources, client_.sync.has_field_ttls));
    phase_ = Phase::copying;
  }
  OSTRAKA_ASSIGN(const bool has_more, copy_->step());
  if (copy_->is_done()) {
    field_ttls_ = copy_->take_field_ttls();
    end_copy();
    phase_ = Phase::loading;
  }
  return has_more;
}

base::Result<bool> ReplicaFeed::produce_commands() {
  if (auto libraries = writer_.is_within_timestamp() ? std::nullopt : libraries_->take()) {
    OSTRAKA_ASSIGN(const LibraryWatch::Sources sources, *std::move(libraries));
    append_replica_command(out_, {"MULTI"});
    append_replica_command(out_, {"FUNCTION", "FLUSH"});
    for (const std::string& code : sources) {
      append_replica_command(out_, {"FUNCTION", "LOAD", code});
    }
    append_replica_command(out_, {"EXEC"});
    note_offset();
  }
  OSTRAKA_ASSIGN(const bool has_more, merge_->step(writer_));
  note_offset();
  return has_more;
}

std::uint64_t ReplicaFeed::produced_offset() const {
  return offset_ + (phase_ == Phase::online ? out_.size() : 0);
}

void ReplicaFeed::note_offset() {
  if (!writer_.is_within_timestamp()) {
    history_->add({.offset = produced_offset(), .timestamp = merge_->finished()});
  }
}

std::size_t ReplicaFeed::held_bytes() const {
  return out_.size() + field_ttls_.size() + writer_.held_bytes() +
         (copy_.has_value() ? copy_->held_bytes() : 0) +
         (merge_.has_value() ? merge_->held_bytes() : 0);
}

std::string ReplicaFeed::describe() const {
  std::string databases;
  for (const FollowedDatabase& each : source_.databases) {
    databases += fmt::format("{}{}", databases.empty() ? "" : "+", each.keyspace.database);
  }
  const std::string_view address = client_.address;
  return fmt::format(
      "ip={},port={},state={},offset={},lag={},databases={}", address.substr(0, address.rfind(':')),
      client_.sync.listening_port, phase_ == Phase::online ? "online" : "send_bulk", acknowledged_,
      (server_.executor.now() - client_.last_active).as_milliseconds() / 1000, databases);
}

}  // namespace ostraka::gateway::resp
