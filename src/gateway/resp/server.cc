#include "gateway/resp/server.h"

#include "base/assert.h"
#include "gateway/resp/blocking/blocked_command.h"
#include "gateway/resp/connection/connection.h"
#include "gateway/resp/psync/replicas.h"
#include "gateway/resp/server/cluster_wide_commands.h"
#include "gateway/resp/txn/transaction_handles.h"
#include "port/task/task_group.h"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// Interval of the timeout checks.
constexpr base::Duration kCheckInterval = base::Duration::seconds(1);
// Interval of the checks while draining.
constexpr base::Duration kDrainInterval = base::Duration::milliseconds(5);

}  // namespace

class Server::Impl final : public ConnectionOwner {
 public:
  Impl(port::Executor& executor, port::Network& network, router::Router& router, Options options,
       ServerInfo& info)
      : network_(network),
        memory_(executor, options.memory_bytes_max),
        own_admission_(executor, options.turn_began),
        context_{.executor = executor,
                 .router = router,
                 .info = info,
                 .memory = memory_,
                 .channels = options.channels == nullptr ? own_channels_ : *options.channels,
                 .tracking = options.tracking == nullptr ? own_tracking_ : *options.tracking,
                 .options = std::move(options),
                 .statistics = {},
                 .prng = base::Prng(0),
                 .cursors = CursorCache(),
                 .address = {},
                 .draining = false,
                 .blocked = nullptr,
                 .visit_clients = {}},
        blocked_(context_),
        replicas_(context_),
        timer_(executor.make_timer([this] { on_timer(); })) {
    if (context_.options.admission == nullptr) {
      context_.options.admission = &own_admission_;
    }
    if (context_.options.handles == nullptr) {
      context_.options.handles = &own_handles_.emplace(
          executor, TransactionHandles::Peers{.self = model::NodeId(1),
                                              .send = [](auto, auto) { return false; }});
    }
    context_.connect_handle = std::bind_front(&Impl::connect_handle, this);
    context_.blocked = &blocked_;
    context_.replicas = &replicas_;
    context_.prng = base::Prng(context_.options.seed);
    context_.visit_clients = [this](const std::function<void(const ClientState&)>& visit) {
      for (const auto& [id, connection] : connections_) {
        connection->refresh_client();
        visit(connection->client());
      }
    };
    context_.end_client = [this](std::uint64_t id) {
      if (const auto found = connections_.find(id); found != connections_.end()) {
        const auto connection = found->second;
        connection->kill();
      }
    };
    context_.send_invalidation = [this](std::uint64_t id, std::optional<base::ByteView> key) {
      const auto found = connections_.find(id);
      if (found != connections_.end()) {
        found->second->send_invalidation(key);
      }
      return found != connections_.end();
    };
    context_.is_writing = [this](base::Instant begun_by, const ClientState* caller) {
      return std::ranges::any_of(connections_, [&](const auto& each) {
        return each.second->is_writing(begun_by, &each.second->client() == caller);
      });
    };
    context_.pause.on_over = [this] {
      each_connection([](Connection& connection) { connection.end_pause(); });
    };
    refresh_databases();
  }

  void end_forbidden_waits() { blocked_.end_forbidden(); }
  void on_unmuted() const { context_.pause.on_over(); }

  void refresh_databases() {
    const DatabaseMigrations::MigrationEvent news =
        context_.moves.detect_changes(context_.router, context_.executor.now());
    if (news == DatabaseMigrations::MigrationEvent::none) {
      return;
    }
    context_.pause.ask_always();
    if (news == DatabaseMigrations::MigrationEvent::location_changed) {
      context_.tracking.on_all_written();
    }
    each_connection([](Connection& connection) { connection.on_databases_changed(); });
    blocked_.follow_databases();
  }

  base::Result<std::string> listen(port::Network& network, const std::string& address) {
    OSTRAKA_ASSIGN(auto listener,
                   network.listen(address, [this](auto stream) { on_accept(std::move(stream)); }));
    listeners_.push_back(std::move(listener));
    context_.address = address_of_first();
    return listeners_.back()->address();
  }

  [[nodiscard]] std::string address_of_first() const {
    return listeners_.empty() ? std::string() : listeners_.front()->address();
  }

  void drain(base::Instant until, port::Closure on_drained) {
    OSTRAKA_ASSERT(!context_.draining, "a server drains once");
    listeners_.clear();
    context_.draining = true;
    context_.pause.end();
    context_.pause.on_over();  // also wakes connections that wait for a database switchover
    on_drained_ = std::move(on_drained);
    drain_until_ = until;
    grace_until_ = context_.executor.now() + context_.options.drain_grace;
    drain_on();
  }

  void retire() {
    context_.is_retired = true;
    context_.pause.end();
    context_.pause.on_over();
    each_connection([](Connection& connection) { connection.end_if_drained(/*grace_over=*/true); });
  }

  void disconnect_clients() {
    each_connection([](Connection& connection) { connection.kill(); });
  }

  void on_ended(std::uint64_t id) override {
    const auto found = connections_.find(id);
    if (found == connections_.end()) {
      return;
    }
    // The connection is on the call stack, so it is destroyed later. The closure must not own it:
    // the executor outlives the server and the router, which the connection's destructor uses.
    ended_.push_back(std::move(found->second));
    tasks_.post([this] {
      ended_.front().reset();
      ended_.pop_front();
    });
    connections_.erase(found);
    handle_connections_.erase(id);
    --context_.statistics.connections_open;
  }

  void change_password(std::string password) { context_.options.password = std::move(password); }

  [[nodiscard]] const Statistics& statistics() const { return context_.statistics; }
  [[nodiscard]] ServerContext& context() { return context_; }
  [[nodiscard]] ClientMemory& memory() { return memory_; }
  [[nodiscard]] const SlowLog& slow_log() const { return context_.slow_log; }
  [[nodiscard]] port::Network& network() { return network_; }

 private:
  void on_accept(std::unique_ptr<port::Stream> stream) {
    ++context_.statistics.connections_accepted;
    if (connections_.size() - handle_connections_.size() >= context_.options.clients_max) {
      ++context_.statistics.connections_refused;
      refuse(std::move(stream));
      return;
    }
    add_connection(std::move(stream)).start();
  }

  // Handles have their own limit, so that forgotten handles cannot lock clients out.
  ClientState& connect_handle(std::unique_ptr<port::Stream> stream, const ClientState& beginner) {
    Connection& connection = add_connection(std::move(stream));
    ClientState& client = connection.serve_handle_of(beginner);
    handle_connections_.insert(client.id);
    connection.start();
    return client;
  }

  Connection& add_connection(std::unique_ptr<port::Stream> stream) {
    const std::uint64_t id = ++last_id_;
    auto connection = std::make_shared<Connection>(context_, pool_, *this, std::move(stream), id);
    Connection& added = *connection;
    connections_.emplace(id, std::move(connection));
    ++context_.statistics.connections_open;
    if (connections_.size() == 1) {
      timer_->arm(context_.executor.now() + kCheckInterval);
    }
    return added;
  }

  // Sends the reason before closing, as Redis does.
  void refuse(std::unique_ptr<port::Stream> stream) {
    class DiscardingHandler final : public port::StreamHandler {
     public:
      std::size_t on_bytes(base::ByteView bytes) override { return bytes.size(); }
      void on_closed(const base::Error& /*reason*/) override {}
    };
    static DiscardingHandler deaf;
    stream->start(deaf);
    stream->write(base::ByteView("-ERR max number of clients reached\r\n"));
    stream->close();
  }

  // Tolerates removals: a connection may close itself, or evict others for memory.
  template <class Function>
  void each_connection(const Function& function) {
    for (auto it = connections_.begin(); it != connections_.end();) {
      const std::uint64_t id = it->first;
      const auto connection = it->second;
      function(*connection);
      it = connections_.upper_bound(id);
    }
  }

  void drain_on() {
    const base::Instant now = context_.executor.now();
    const bool grace_over = now >= grace_until_;
    const bool give_up = now >= drain_until_;
    each_connection([&](Connection& connection) {
      if (give_up) {
        connection.give_up();
      } else {
        connection.end_if_drained(grace_over);
      }
    });
    // Also waits until the elements popped for disconnected clients have been put back.
    if (connections_.empty() && (blocked_.empty() || give_up)) {
      timer_->disarm();
      context_.executor.post(std::move(on_drained_));
      return;
    }
    timer_->arm(now + kDrainInterval);
  }

  void on_timer() {
    if (context_.draining) {
      drain_on();
      return;
    }
    const base::Instant now = context_.executor.now();
    // Not done within CONFIG SET, whose client would get invalidations in the middle of a reply.
    if (std::exchange(context_.has_new_settings, false)) {
      context_.tracking.shrink_to(context_.options.tracked_keys_max);
    }
    each_connection([now](Connection& connection) { connection.check_time(now); });
    if (!connections_.empty()) {
      timer_->arm(now + kCheckInterval);
    }
  }

  port::Network& network_;
  ClientMemory memory_;
  Admission own_admission_;
  Channels own_channels_;
  Tracking own_tracking_;
  std::optional<TransactionHandles> own_handles_;
  ServerContext context_;
  BlockedCommands blocked_;
  Replicas replicas_;
  SlotPool pool_;
  std::unique_ptr<port::Timer> timer_;
  std::vector<std::unique_ptr<port::Listener>> listeners_;
  std::map<std::uint64_t, std::shared_ptr<Connection>> connections_;
  std::set<std::uint64_t> handle_connections_;
  std::deque<std::shared_ptr<Connection>> ended_;
  std::uint64_t last_id_ = 0;
  port::Closure on_drained_;
  base::Instant drain_until_;
  base::Instant grace_until_;
  port::TaskGroup tasks_{context_.executor};
};

Server::Server(port::Executor& executor, port::Network& network, router::Router& router,
               Options options, ServerInfo& info)
    : impl_(std::make_unique<Impl>(executor, network, router, std::move(options), info)) {}

Server::~Server() = default;

base::Status Server::start(const std::string& address) {
  OSTRAKA_TRY(impl_->listen(impl_->network(), address));
  return {};
}

base::Result<std::string> Server::listen(port::Network& network, const std::string& address) {
  return impl_->listen(network, address);
}

std::string Server::address() const { return impl_->address_of_first(); }

void Server::drain(base::Instant until, port::Closure on_drained) {
  impl_->drain(until, std::move(on_drained));
}

void Server::retire() { impl_->retire(); }

void Server::disconnect_clients() { impl_->disconnect_clients(); }

void Server::refresh_databases() { impl_->refresh_databases(); }

void Server::end_forbidden_waits() { impl_->end_forbidden_waits(); }

void Server::on_unmuted() { impl_->on_unmuted(); }

void Server::link_to_cluster(ClusterLink& link) { impl_->context().cluster_link = &link; }

void Server::apply_parameters(const Parameters& parameters) {
  apply_stored_parameters(impl_->context(), parameters);
}

std::uint64_t Server::control_clients(const std::vector<std::string>& words) {
  return control_local_clients(impl_->context(),
                               std::vector<base::ByteView>(words.begin(), words.end()));
}

port::Task<bool> Server::finish_writes(base::Instant paused_at) {
  return await_earlier_writes(&impl_->context(), paused_at, nullptr);
}

void Server::change_password(std::string password) { impl_->change_password(std::move(password)); }

const Statistics& Server::statistics() const { return impl_->statistics(); }

ClientMemory& Server::memory() { return impl_->memory(); }

std::vector<SlowCommandRecord> Server::slow_commands() const {
  std::vector<SlowCommandRecord> records;
  for (const SlowLog::Entry& entry : impl_->slow_log().entries()) {
    records.push_back({.name = spec_of(entry.command).name,
                       .database = entry.database,
                       .unix_seconds = entry.unix_seconds,
                       .microseconds = entry.microseconds});
  }
  return records;
}

}  // namespace ostraka::gateway::resp
