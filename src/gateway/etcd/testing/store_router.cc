#include "gateway/etcd/testing/store_router.h"

#include "base/assert.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/etcd/internal_messages.h"
#include "storage/etcd/memory_rows.h"
#include "storage/etcd/store.h"

#include <algorithm>
#include <deque>
#include <utility>

namespace ostraka::gateway::etcd_api::testing {
namespace {

constexpr base::Duration kTickInterval = base::Duration::milliseconds(250);

etcd::Command command_in(const router::Call& call) {
  codec::CommandReader reader(call.command.view());
  codec::Operation operation;
  OSTRAKA_ASSERT(reader.next(operation).value(), "a command has an operation");
  return etcd::decode_command(operation.value).value();
}

}  // namespace

class StoreRouter::Impl {
 public:
  class Session final : public router::Session {
   public:
    explicit Session(Impl& owner) : owner_(owner) {}
    ~Session() override { owner_.abandon(*this); }
    void submit(router::Call& call) override { owner_.submit(*this, call); }
    [[nodiscard]] std::size_t in_flight() const override { return held; }

    std::size_t held = 0;

   private:
    Impl& owner_;
  };

  Impl(StoreRouter& router, port::Executor& executor_ref)
      : executor(executor_ref),
        router_(router),
        tick_(executor.make_timer([this] { tick(); })),
        wakeups_(executor.make_timer([this] { wake_waiters(); })) {
    tick_->arm(executor.now() + kTickInterval);
  }

  std::string execute(const etcd::Command& command) {
    const etcd::Outcome outcome =
        etcd::Store(rows_, limits).execute(command, executor.wall_now()).value();
    if (!etcd::is_read(command.kind)) {
      check_waiters();
    }
    return etcd::encode_reply(outcome.reply());
  }

  void release() {
    for (std::size_t left = held_.size(); left > 0 && !held_.empty(); --left) {
      const Held next = held_.front();
      held_.pop_front();
      --next.session->held;
      answer(*next.call, next.fault);
    }
  }

  void check_waiters() {
    if (!waiters.empty()) {
      wakeups_->arm(executor.now());
    }
  }

  port::Executor& executor;
  std::vector<router::Waiter*> waiters;
  etcd::Limits limits = etcd::kExtendedLimits;

 private:
  struct Held {
    Session* session;
    router::Call* call;
    Fault fault;
  };

  void submit(Session& session, router::Call& call) {
    const etcd::Command command = command_in(call);
    OSTRAKA_ASSERT(call.read_only == etcd::is_read(command.kind), "only reads are marked as reads");
    router_.seen.push_back({.kind = command.kind,
                            .consistency = call.consistency.kind,
                            .user = command.caller.user,
                            .request = std::string(command.request)});
    const Fault injected = router_.fault ? router_.fault(command) : Fault{};
    if (injected.is_held || session.held > 0) {
      ++session.held;
      held_.push_back({.session = &session, .call = &call, .fault = injected});
    } else {
      answer(call, injected);
    }
  }

  void answer(router::Call& call, const Fault& injected) {
    std::string results;
    if (injected.refusal != etcd::Error::none) {
      codec::ResultWriter(results).bytes(etcd::encode_reply({.error = injected.refusal}));
    } else if (injected.body.has_value()) {
      codec::ResultWriter(results).bytes(etcd::encode_reply({.body = *injected.body}));
    } else if (!injected.error.has_value() || injected.is_executed) {
      codec::ResultWriter(results).bytes(execute(command_in(call)));
    }
    if (injected.error.has_value()) {
      call.complete(base::fail(*injected.error));
    } else {
      call.complete(base::ByteView(results));
    }
  }

  void abandon(Session& session) {
    for (const Held& held : std::exchange(held_, {})) {
      if (held.session == &session) {
        held.call->complete(base::fail(base::ErrorCode::cancelled));
      } else {
        held_.push_back(held);
      }
    }
  }

  void tick() {
    tick_->arm(executor.now() + kTickInterval);
    const std::optional<base::WallTime> due = etcd::Store(rows_, limits).next_tick().value();
    if (due.has_value() && *due <= executor.wall_now()) {
      execute({.kind = etcd::CommandKind::tick, .caller = {.is_internal = true}});
    }
  }

  // One at a time, because a wakeup may add and remove waiters.
  void wake_waiters() {
    std::string header;
    const std::int64_t revision = rows_.get(etcd::kHeaderRowKey, header).value()
                                      ? etcd::revision_in_header_row(header).value()
                                      : 1;
    const auto is_due = [revision](const router::Waiter* waiter) {
      return base::Reader(waiter->wait_request.marks.front()).i64() < revision;
    };
    if (const auto due = std::ranges::find_if(waiters, is_due); due != waiters.end()) {
      router::Waiter* waiter = *due;
      waiters.erase(due);
      check_waiters();
      waiter->on_wakeup(0);
    }
  }

  StoreRouter& router_;
  etcd::MemoryRows rows_;
  std::deque<Held> held_;
  std::unique_ptr<port::Timer> tick_;
  std::unique_ptr<port::Timer> wakeups_;
};

StoreRouter::StoreRouter(port::Executor& executor)
    : impl_(std::make_unique<Impl>(*this, executor)) {}

StoreRouter::~StoreRouter() = default;

void StoreRouter::release() { impl_->release(); }

void StoreRouter::limit_steps(std::uint64_t rows) { impl_->limits.step.rows = rows; }

std::string StoreRouter::execute(const etcd::Command& command) { return impl_->execute(command); }

std::unique_ptr<router::Session> StoreRouter::open_session() {
  ++sessions_opened;
  return std::make_unique<Impl::Session>(*impl_);
}

void StoreRouter::wait(router::Waiter& waiter) {
  OSTRAKA_ASSERT(waiter.wait_request.type == router::kWaitsForRevision, "waits for a revision");
  leave(waiter);
  impl_->waiters.push_back(&waiter);
  impl_->check_waiters();
}

void StoreRouter::leave(router::Waiter& waiter) { std::erase(impl_->waiters, &waiter); }

base::WallTime StoreRouter::log_time_now() { return impl_->executor.wall_now(); }

}  // namespace ostraka::gateway::etcd_api::testing
