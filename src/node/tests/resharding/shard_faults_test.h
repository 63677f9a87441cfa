// Workload and checker for randomised fault tests of sharded keyspaces.
//
// Each client increments and reads counters through one node. The checks use only the replies: an
// acknowledged increment is applied exactly once, one with an unknown outcome at most once, and a
// rejected one never. No reply is older than a value that any client knew when the request was
// sent.
#pragma once

#include "node/tests/fixtures/node_world_test.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::node::testing {

// What is known about one counter. Values start at 1, and each is returned to one increment only.
struct Counter {
  std::int64_t asked = 0;    // increments sent
  std::int64_t refused = 0;  // increments certainly not executed
  std::int64_t done = 0;
  std::int64_t newest = 0;  // the highest value returned to any client
  std::set<std::int64_t> given;
};

using CounterName = std::pair<std::uint32_t, std::string>;  // database, key

class Counters {
 public:
  Counter& at(const CounterName& name) { return counters_[name]; }
  void blame(const CounterName& name, const std::string& what) {
    if (faults_.size() < 10) {
      faults_.push_back(std::to_string(name.first) + "/" + name.second + ": " + what);
    }
  }
  [[nodiscard]] const std::vector<std::string>& faults() const { return faults_; }
  [[nodiscard]] const std::map<CounterName, Counter>& all() const { return counters_; }

 private:
  std::map<CounterName, Counter> counters_;
  std::vector<std::string> faults_;
};

// Models one connection with several commands in flight. Lives as long as the node's process.
class CountingClient {
 public:
  CountingClient(Machine& machine, Counters& counters, std::uint64_t seed)
      : machine_(machine),
        counters_(counters),
        prng_(seed),
        session_(machine.node->router()->open_session()) {}

  // Sends up to one more command.
  void advance() {
    std::erase_if(calls_, [](const std::unique_ptr<Asked>& call) { return call->ended; });
    if (calls_.size() >= 4 || !prng_.chance(1, 3)) {
      return;
    }
    const std::uint32_t number = prng_.chance(1, 2) ? 17 : 18;
    const auto database = machine_.node->router()->database(number);
    if (!database.has_value()) {
      return;
    }
    const std::string key = "k" + std::to_string(prng_.below(kKeys));
    auto call = std::make_unique<Asked>(*this, CounterName{number, key}, prng_.chance(1, 3));
    codec::CommandBuilder builder;
    builder.add({.code = call->read_only ? codec::OpCode::get : codec::OpCode::increment,
                 .keyspace = database->keyspace,
                 .number = call->read_only ? 0 : 1,
                 .key = key});
    call->command = base::Buffer::take(builder.take());
    call->deadline = machine_.executor->now() + Duration::seconds(prng_.between(1, 5));
    Asked& asked = *call;
    calls_.push_back(std::move(call));
    session_->submit(asked);
  }

  static constexpr std::uint64_t kKeys = 40;

 private:
  struct Asked final : router::Call {
    Asked(CountingClient& owner_given, CounterName name_given, bool reads)
        : owner(owner_given), name(std::move(name_given)), sequence(++owner.sequence_) {
      read_only = reads;
      Counter& counter = owner.counters_.at(name);
      known = counter.newest;
      counter.asked += reads ? 0 : 1;
    }
    void complete(const base::Result<base::ByteView>& results) override {
      ended = true;
      owner.judge(*this, results);
    }
    CountingClient& owner;
    CounterName name;
    std::uint64_t sequence;
    std::int64_t known = 0;  // the highest value known when this was sent
    bool ended = false;
  };

  void judge(const Asked& call, const base::Result<base::ByteView>& results) {
    Counter& counter = counters_.at(call.name);
    if (!results.has_value()) {
      const bool is_done_never =
          base::certainty_of(results.error().code) == base::Certainty::definite;
      counter.refused += is_done_never && !call.read_only ? 1 : 0;
      return;
    }
    codec::ResultReader reader(*results);
    codec::ResultValue value;
    if (!reader.next(value).value_or(false) || value.kind == codec::ValueKind::failure) {
      counters_.blame(call.name, "a strange answer");
      return;
    }
    const std::int64_t number = value.kind == codec::ValueKind::integer ? value.integer
                                : value.kind == codec::ValueKind::bytes
                                    ? std::stoll(std::string(value.bytes))
                                    : 0;
    const std::string told = std::to_string(number);
    if (!call.read_only) {
      ++counter.done;
      if (!counter.given.insert(number).second) {
        counters_.blame(call.name, told + " was given twice");
      }
    }
    if (number < call.known + (call.read_only ? 0 : 1)) {
      counters_.blame(call.name, told + " after somebody knew " + std::to_string(call.known));
    }
    if (number > counter.asked) {
      counters_.blame(call.name, told + " of " + std::to_string(counter.asked) + " asked for");
    }
    counter.newest = std::max(counter.newest, number);
    check_order(call, number);
  }

  // Commands on one key execute in connection order.
  void check_order(const Asked& call, std::int64_t number) {
    std::map<std::uint64_t, std::int64_t>& seen = seen_[call.name];
    const auto place = seen.emplace(call.sequence, number).first;
    const bool is_behind = place != seen.begin() && std::prev(place)->second > number;
    const bool is_before = std::next(place) != seen.end() && std::next(place)->second < number;
    if (is_behind || is_before) {
      counters_.blame(call.name, std::to_string(number) + " out of the connection's order");
    }
  }

  Machine& machine_;
  Counters& counters_;
  base::Prng prng_;
  std::uint64_t sequence_ = 0;
  std::map<CounterName, std::map<std::uint64_t, std::int64_t>> seen_;
  std::vector<std::unique_ptr<Asked>> calls_;
  std::unique_ptr<router::Session> session_;
};

}  // namespace ostraka::node::testing
