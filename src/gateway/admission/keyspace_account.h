// One keyspace's usage of a node, its limits, and the clients that wait for them.
//
// A client waits while a rate limit is exceeded. While other keyspaces compete, it also waits if
// the keyspace has reached its concurrency limit, or has used its time slice of the reactor's turn.
// Threads: one reactor. An account lives as long as its Admission.
#pragma once

#include "gateway/admission/concurrency_limit.h"
#include "gateway/admission/token_bucket.h"
#include "gateway/admission/usage.h"
#include "model/keyspace.h"
#include "port/executor.h"

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::gateway {

class Admission;
class KeyspaceAccount;

// A client in the queue of an account. Destruction leaves the queue.
class Waiter {
 public:
  Waiter() = default;
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  virtual ~Waiter() { stop_waiting(); }

  [[nodiscard]] bool is_waiting() const { return account_ != nullptr; }
  void stop_waiting();
  // Call when the client has no further request for now. Its next one queues behind other clients.
  void end_turn() { has_turn_ = false; }

 private:
  friend class KeyspaceAccount;
  // The client should ask KeyspaceAccount::admits() again, in this turn or the next.
  virtual void on_turn() = 0;

  KeyspaceAccount* account_ = nullptr;
  std::list<Waiter*>::iterator position_;
  bool has_turn_ = false;
  bool has_used_turn_ = false;
};

// Counts towards a gauge of an account for as long as it exists.
class CountedIn {
 public:
  CountedIn() = default;
  CountedIn(const CountedIn&) = delete;
  CountedIn& operator=(const CountedIn&) = delete;
  ~CountedIn() { reset(); }

  [[nodiscard]] bool is_set() const { return gauge_ != nullptr; }
  void reset() {
    if (gauge_ != nullptr) {
      --*std::exchange(gauge_, nullptr);
    }
  }

 private:
  friend class KeyspaceAccount;
  void set(std::uint32_t& gauge) {
    reset();
    ++*(gauge_ = &gauge);
  }

  std::uint32_t* gauge_ = nullptr;
};

class KeyspaceAccount {
 public:
  // Requests have been failing for lack of a leader, of capacity or of storage.
  struct Outage {
    base::Instant since;
    base::Instant last_at;
    std::string code;
  };

  KeyspaceAccount(Admission& admission, std::uint32_t database);
  KeyspaceAccount(const KeyspaceAccount&) = delete;
  KeyspaceAccount& operator=(const KeyspaceAccount&) = delete;
  ~KeyspaceAccount();

  [[nodiscard]] std::uint32_t database() const { return database_; }
  [[nodiscard]] Usage& usage() { return usage_; }
  [[nodiscard]] const Usage& usage() const { return usage_; }
  [[nodiscard]] std::uint32_t connections() const { return connections_; }
  [[nodiscard]] std::size_t waiting() const { return waiters_.size(); }
  [[nodiscard]] const std::optional<Outage>& outage() const { return outage_; }
  // The keyspace is above its size limit, so commands that add data must be refused.
  [[nodiscard]] bool is_full() const { return is_full_; }
  // Otherwise admits() is always true.
  [[nodiscard]] bool is_regulated() const { return is_regulated_; }

  // Commands must then be admitted one by one.
  [[nodiscard]] bool is_slowed() const {
    constexpr std::uint32_t kAmpleLimit = 4096;
    return operations_.is_limited() || bandwidth_.is_limited() ||
           concurrency_.value() < kAmpleLimit;
  }

  void configure(const model::KeyspaceLimits& limits, bool is_full);

  // Counts a connection as one of this keyspace. Returns false at the connection limit.
  [[nodiscard]] bool join(CountedIn& connection);
  // Whether a command may start now. If not, the waiter is in the queue.
  [[nodiscard]] bool admits(Waiter& waiter);

  void on_request(std::size_t bytes, std::uint64_t commands = 1) {
    usage_.received_bytes += bytes;
    if (!is_active_ || is_regulated_) [[unlikely]] {
      charge_request(bytes, commands);
    }
  }
  // The command was not answered at once.
  void begin_flight(CountedIn& flight) { flight.set(in_flight_); }
  void end_flight(CountedIn& flight, CommandEffect effect, base::Instant now, base::Duration took) {
    concurrency_.learn_baseline(effect, now, took);
    if (is_regulated_) [[unlikely]] {
      regulate(effect, now, took);
    }
    flight.reset();
  }
  void on_reply(std::size_t bytes, base::Duration took, base::Duration cpu_time,
                std::uint64_t commands = 1) {
    const auto nanoseconds = static_cast<std::uint64_t>(took.as_nanoseconds());
    usage_.commands += commands;
    usage_.sent_bytes += bytes;
    usage_.cpu_ns += static_cast<std::uint64_t>(cpu_time.as_nanoseconds());
    usage_.latency_ns += nanoseconds * commands;
    usage_.latency.record(nanoseconds, commands);
    if (is_regulated_) [[unlikely]] {
      charge_reply(bytes);
    }
  }
  // `is_unavailable`: the cause is the cluster's state, not the request.
  void on_error(std::string_view code, bool is_unavailable);

 private:
  friend class Admission;
  friend class Waiter;

  // `share` is the keyspace's weight relative to its strongest competitor; none if there are none.
  void set_share(std::optional<double> share);
  void tick(base::Instant now);
  [[nodiscard]] double weight() const;

  void charge_request(std::size_t bytes, std::uint64_t commands);
  void charge_reply(std::size_t bytes);
  void regulate(CommandEffect effect, base::Instant now, base::Duration took);
  // None if only a completion can make room; zero if there is room now.
  [[nodiscard]] std::optional<base::Duration> wait_for_room(base::Instant now);
  [[nodiscard]] bool has_time_slice(base::Instant now);
  void update_regulation();
  void wake_at(base::Instant at);
  void wake_waiters();

  Admission& admission_;
  const std::uint32_t database_;
  Usage usage_;
  model::KeyspaceLimits limits_;
  bool is_full_ = false;
  bool is_regulated_ = false;
  bool is_active_ = false;
  std::uint32_t connections_ = 0;
  std::uint32_t in_flight_ = 0;

  TokenBucket operations_;
  TokenBucket bandwidth_;
  double reply_bytes_ = 0;  // a moving average

  std::optional<double> share_;
  ConcurrencyLimit concurrency_;
  base::Instant progress_at_;  // of the last completion
  base::Instant slice_turn_;   // the start of the turn that `slice_used_` belongs to
  base::Duration slice_used_;

  std::list<Waiter*> waiters_;
  std::unique_ptr<port::Timer> timer_;
  base::Instant wake_at_ = base::Instant::never();

  // As of the last tick.
  std::uint64_t ticked_commands_ = 0;
  std::uint64_t ticked_bytes_ = 0;
  base::Instant active_at_;
  std::uint64_t recent_failures_ = 0;
  std::string failure_code_;
  std::optional<Outage> outage_;
};

}  // namespace ostraka::gateway
