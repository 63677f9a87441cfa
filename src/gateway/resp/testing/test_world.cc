#include "gateway/resp/testing/test_world.h"

#include "base/assert.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "platform/lua/lua_interpreter.h"
#include "platform/relay/network.h"

#include <algorithm>
#include <sstream>
#include <utility>

namespace ostraka::gateway::resp::testing {

using base::ErrorCode;

base::Result<std::unique_ptr<port::File>> NoFiles::open(const std::string& path,
                                                        port::OpenMode /*mode*/) {
  return base::fail(ErrorCode::not_found, path);
}
base::Result<bool> NoFiles::exists(const std::string& /*path*/) { return false; }
base::Result<std::vector<std::string>> NoFiles::list(const std::string& /*folder*/) {
  return std::vector<std::string>();
}
base::Status NoFiles::make_directory(const std::string& /*path*/) { return {}; }
base::Status NoFiles::rename(const std::string& from, const std::string& /*to*/) {
  return base::fail(ErrorCode::not_found, from);
}
base::Status NoFiles::remove(const std::string& path) {
  return base::fail(ErrorCode::not_found, path);
}
base::Status NoFiles::remove_tree(const std::string& /*path*/) { return {}; }
base::Status NoFiles::sync_directory(const std::string& /*folder*/) { return {}; }

namespace {

std::unique_ptr<port::Engine> open_engine(port::FileSystem& files, port::Executor& executor) {
  auto engine = engine_memory::open(files, executor, {});
  OSTRAKA_ASSERT(engine.has_value(), "an empty engine opens");
  return std::move(*engine);
}

}  // namespace

// One queue in order of submission, as router::Session promises.
class StateRouter::StateSession final : public router::Session {
 public:
  explicit StateSession(StateRouter& router) : router_(router), alive_(std::make_shared<int>()) {
    router_.sessions_.push_back(this);
  }
  ~StateSession() override {
    std::erase(router_.sessions_, this);
    while (!waiting_.empty()) {
      router::Call& call = *waiting_.front().call;
      waiting_.pop_front();
      call.complete(base::fail(ErrorCode::cancelled));
    }
  }

  void submit(router::Call& call) override {
    waiting_.push_back({&call, router_.run(call)});
    if (router_.hold) {
      return;
    }
    if (!router_.answer_later) {
      answer();
      return;
    }
    router_.executor_.post([this, alive = std::weak_ptr<int>(alive_)] {
      if (!alive.expired()) {
        answer();
      }
    });
  }
  std::size_t in_flight() const override { return waiting_.size(); }

  void answer() {
    while (!waiting_.empty()) {
      Waiting done = std::move(waiting_.front());
      waiting_.pop_front();
      if (done.result.has_value()) {
        done.call->complete(base::ByteView(*done.result));
      } else {
        done.call->complete(std::unexpected(done.result.error()));
      }
    }
  }

 private:
  struct Waiting {
    router::Call* call;
    base::Result<std::string> result;
  };
  StateRouter& router_;
  std::shared_ptr<int> alive_;
  std::deque<Waiting> waiting_;
};

StateRouter::StateRouter(port::Executor& executor, kv::KeyWatcher* watcher)
    : executor_(executor),
      engine_(open_engine(files_, executor)),
      meta_shard_(model::kMetaShard, *engine_, {.watcher = watcher}),
      sharded(*engine_, meta_shard_) {
  advance(0);
}

StateRouter::~StateRouter() = default;

base::Result<std::unique_ptr<kv::Dump>> StateRouter::dump() {
  OSTRAKA_TRY(meta_shard_.write_out());
  return kv::Dump::take(model::kMetaShard, *engine_);
}

base::Result<std::unique_ptr<DumpRequest>> TestInfo::ask_for_dump() {
  struct Request final : DumpRequest {
    explicit Request(TestInfo& of) : info(of) {}
    base::Result<std::unique_ptr<kv::Dump>> take() override { return info.dump(); }
    TestInfo& info;
  };
  return std::make_unique<Request>(*this);
}

std::unique_ptr<router::Session> StateRouter::open_session() {
  return std::make_unique<StateSession>(*this);
}

ShardState& StateRouter::state_of(const router::Waiter& waiter) {
  ShardState* const state = sharded.state_of(waiter.wait_request.keyspace);
  return state == nullptr ? meta_shard_ : *state;
}

void StateRouter::wait(router::Waiter& waiter) {
  leave(waiter);
  waiter.link.number = ++last_waiter_;
  waiters_[waiter.link.number] = &waiter;
  ShardState& state = state_of(waiter);
  state.room().enter({.node = model::NodeId(1), .number = waiter.link.number}, waiter.wait_request);
  call_waiters(state);
}

void StateRouter::leave(router::Waiter& waiter) {
  const std::uint64_t number = std::exchange(waiter.link.number, 0);
  if (waiters_.erase(number) > 0) {
    ShardState& state = state_of(waiter);
    state.room().leave({.node = model::NodeId(1), .number = number});
    call_waiters(state);
  }
}

void StateRouter::call_waiters(ShardState& state) {
  executor_.post([this, &state, alive = std::weak_ptr<int>(alive_)] {
    if (alive.expired() || loses_wakeups) {
      return;
    }
    for (const router::Wakeup& turn : state.room().wake_next(executor_.now())) {
      if (const auto waiter = waiters_.find(turn.blocked_client.number); waiter != waiters_.end()) {
        waiter->second->link.saw_wrong_type = turn.is_other_type;
        waiter->second->on_wakeup(turn.key);
      }
    }
  });
}

void StateRouter::release() {
  hold = false;
  for (StateSession* session : std::vector<StateSession*>(sessions_)) {
    if (std::ranges::find(sessions_, session) != sessions_.end()) {
      session->answer();
    }
  }
}

void StateRouter::advance(std::int64_t ms) {
  now_ms += ms;
  meta_shard_.advance_time(now_ms);
  sharded.advance_time(now_ms);
}

base::Result<std::string> StateRouter::run(const router::Call& call) {
  if (before_call) {
    if (auto error = before_call(call); error.has_value()) {
      return std::unexpected(std::move(*error));
    }
  }
  const base::ByteView command = call.command.view();
  if (!call.read_only) {
    if (omits_write_results) {
      return std::string();
    }
    ++writes;
    ShardState* const state = sharded.state_of(codec::first_keyspace(command));
    call_waiters(state == nullptr ? meta_shard_ : *state);
    return codec::is_only(command, codec::OpCode::run_script) ? run_script(command)
                                                              : write(command);
  }
  read_consistency.push_back(call.consistency);
  return read(command);
}

base::Result<std::string> StateRouter::write(base::ByteView command) {
  return ShardedKeyspaces::concerns(command) ? sharded.write(command, now_ms)
                                             : meta_shard_.write(command, now_ms);
}

base::Result<std::string> StateRouter::read(base::ByteView command) {
  if (ShardedKeyspaces::concerns(command)) {
    return sharded.read(command);
  }
  std::string results;
  OSTRAKA_TRY(meta_shard_.read(command, results));
  return results;
}

// Applies a script's writes at once and permanently. A real leader does a dry run and logs them.
class StateRouter::AppliedState final : public port::ScriptState {
 public:
  explicit AppliedState(StateRouter& router) : router_(router) {}

  base::Status execute(base::ByteView command, std::string& results) override {
    codec::CommandReader operations(command);
    codec::Operation operation;
    bool is_write = false;
    while (*operations.next(operation)) {
      is_write = is_write || !codec::is_read(operation.code);
    }
    has_written_ = has_written_ || is_write;
    const auto done = is_write ? router_.write(command) : router_.read(command);
    if (!done.has_value()) {
      return std::unexpected(done.error());
    }
    results += *done;
    return {};
  }
  base::WallTime log_time() const override {
    return base::WallTime::from_milliseconds(router_.now_ms);
  }
  bool has_written() const override { return has_written_; }

 private:
  StateRouter& router_;
  bool has_written_ = false;
};

base::Result<std::string> StateRouter::run_script(base::ByteView command) {
  codec::CommandReader operations(command);
  codec::Operation operation;
  if (scripts == nullptr || !*operations.next(operation)) {
    return base::fail(ErrorCode::malformed);
  }
  AppliedState state(*this);
  const auto run = scripts->begin(operation.keyspace, operation.value, state);
  while (!run->advance()) {
  }
  std::string results;
  codec::ResultWriter(results).bytes(run->take_answer());
  return results;
}

std::string encode(const std::vector<std::string>& args) {
  std::string bytes = "*" + std::to_string(args.size()) + "\r\n";
  for (const std::string& word : args) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

std::vector<std::string> split(const std::string& args) {
  std::istringstream in(args);
  std::vector<std::string> out;
  std::string word;
  while (in >> word) {
    out.push_back(word == "''" ? std::string() : word);
  }
  return out;
}

std::vector<std::string> strings_of(const std::string& reply) {
  std::vector<std::string> strings;
  std::size_t at = 0;
  while (at < reply.size()) {
    const std::size_t end = reply.find("\r\n", at);
    if (reply[at] == '$') {
      const auto size = static_cast<std::size_t>(std::stoul(reply.substr(at + 1, end - at - 1)));
      strings.push_back(reply.substr(end + 2, size));
      at = end + 4 + size;
    } else {
      at = end + 2;
    }
  }
  return strings;
}

std::string Client::ask(const std::string& bytes) {
  send(bytes);
  world_.settle();
  return take();
}

std::string Client::command(const std::string& args) { return command(split(args)); }

std::string Client::command(const std::vector<std::string>& args) { return ask(encode(args)); }

void Client::send(const std::string& bytes) { stream_->write(base::ByteView(bytes)); }

std::string Client::take() { return std::exchange(received_, {}); }

std::size_t Client::on_bytes(base::ByteView bytes) {
  received_ += bytes;
  return bytes.size();
}

void Client::on_closed(const base::Error& /*reason*/) { closed_ = true; }

World::World(Options options, std::uint64_t seed, std::size_t reactors)
    : fabric(scheduler, seed),
      executor(scheduler, clock, seed + 1),
      network(fabric, executor, "server"),
      group(executor, network, reactors, seed + 3),
      relayed(reactors > 1 ? relay::make_network(group) : nullptr),
      news({.channels = channels,
            .tracking = tracking,
            .leads = [](model::ShardId) { return true; },
            .database = [](model::KeyspaceId keyspace) { return database_of(keyspace); }}),
      router(executor, &news),
      interpreter(script::make_lua_interpreter()),
      client_executor_(scheduler, clock, seed + 2),
      client_network_(fabric, client_executor_, "client") {
  scripts = std::make_unique<ScriptRunner>(
      ScriptRunner::Parts{.executor = executor,
                          .router = [this]() -> router::Router& { return router; },
                          .info = info,
                          .interpreter = *interpreter},
      options);
  router.scripts = scripts.get();
  info.dump = [this] { return router.dump(); };
  add_server(std::move(options));
}

World::~World() {
  for (const auto& server : servers) {
    if (!server->address().empty()) {
      server->drain(executor.now(), [] {});
    }
  }
  settle();
}

void World::add_server(Options options) {
  options.interpreter = interpreter.get();
  if (options.channels == nullptr && servers.empty()) {
    options.channels = &channels;
    options.tracking = &tracking;
  }
  servers.push_back(std::make_unique<Server>(executor, relayed == nullptr ? network : *relayed,
                                             router, std::move(options), info));
  const std::string port = std::to_string(6379 + servers.size());
  OSTRAKA_ASSERT(servers.back()->start("server:" + port).has_value(), "the address is free");
}

std::unique_ptr<Client> World::connect() {
  auto client = std::make_unique<Client>(*this);
  client_network_.connect(servers[connect_to]->address(),
                          client_executor_.now() + base::Duration::seconds(1),
                          [&client](base::Result<std::unique_ptr<port::Stream>> stream) {
                            OSTRAKA_ASSERT(stream.has_value(), "the server accepts");
                            client->stream_ = std::move(*stream);
                            client->stream_->start(*client);
                          });
  settle();
  return client;
}

void World::run(base::Duration duration) { scheduler.run_until(scheduler.now() + duration); }

}  // namespace ostraka::gateway::resp::testing
