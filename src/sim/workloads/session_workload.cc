#include "sim/workloads/session_workload.h"

#include "gateway/resp/consistency/session_token.h"
#include "sim/check/sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::sim::internal {

SessionWorkload::SessionWorkload(World& world, SessionOptions options)
    : ClientWorkload(world, "session"), options_(std::move(options)), users_(options_.clients) {
  for (std::size_t user = 0; user < users_.size(); ++user) {
    for (const std::uint32_t database : options_.databases) {
      auto& connection = users_[user].connections.emplace_back(
          std::make_unique<Client>(world, fmt::format("u{}.{}", user + 1, database), prng_.next()));
      connection->use_database(database);
    }
  }
}

void SessionWorkload::start() {
  for (const std::uint32_t number : options_.databases) {
    is_leaderless_.push_back(std::ranges::any_of(world_.names(), [&](const std::string& name) {
      node::Node* const node = world_.machine(name).node();
      return node != nullptr && node->router() != nullptr &&
             node->router()->database(number).value_or(router::Database()).partition ==
                 model::Partition::ring;
    }));
  }
  for (std::size_t user = 0; user < users_.size(); ++user) {
    request(user);
  }
}

std::string SessionWorkload::as_presented(const std::string& token) {
  auto changed = gateway::resp::decode_token(token);
  if (!changed.has_value() || !prng_.chance(1, 8)) {
    return token;
  }
  switch (prng_.below(4)) {
    case 0:
      return {};
    case 1:
      return token.substr(1);
    case 2:
      changed->seen_by = changed->seen_by + base::Duration::seconds(1'000);
      changed->last_read.index = changed->last_read.index + 1'000'000;
      break;
    default:  // a foreign token; if trusted, it would let any replica answer
      ++changed->cluster;
      changed->seen_by = {};
      changed->last_read = {.shard = changed->last_read.shard};
  }
  return gateway::resp::encode_token(*changed);
}

void SessionWorkload::request(std::size_t user) {
  after_think_time(*users_[user].connections.front(), options_.think_ms_max, [this, user] {
    const std::size_t database = prng_.below(options_.databases.size());
    Client& client = *users_[user].connections[database];
    if (prng_.chance(1, 3)) {
      client.reconnect();
    }
    if (options_.outsider_one_in != 0 && prng_.chance(1, options_.outsider_one_in)) {
      write_as_outsider(user, database);
      return;
    }
    client.send({"READONLY", prng_.chance(1, 4) ? "5000" : "ANY"}, [](const Reply&) {});
    client.send({"OSTRAKA.SESSION", "SET", as_presented(users_[user].token)}, [](const Reply&) {});
    const std::uint64_t key = prng_.below(options_.keys);
    if (prng_.chance(1, 6) && !is_leaderless_[database]) {
      issue(user, database, prng_.chance(1, 2), {key, (key + options_.keys / 2) % options_.keys});
    } else {
      // Only commands with a common key keep their order in a pipeline.
      for (std::uint64_t left = prng_.chance(1, 5) ? 3 : 1; left > 0; --left) {
        issue(user, database, prng_.chance(1, 6), {key});
      }
    }
    client.send({"OSTRAKA.LAST"}, [this, database](const Reply& reply) {
      if (std::ranges::find(reply.items, "session") != reply.items.end()) {
        world_.mark(is_leaderless_[database] ? "session_at_majority" : "session_read_at_copy");
      }
    });
    client.send({"OSTRAKA.SESSION", "GET"}, [this, user](const Reply& reply) {
      users_[user].token = reply.outcome == Outcome::ok ? reply.text : std::string();
      request(user);
    });
  });
}

// This write's reply guarantees nothing to sessions, so it is recorded with an unknown outcome.
void SessionWorkload::write_as_outsider(std::size_t user, std::size_t database) {
  const std::string name = unique_key(std::to_string(prng_.below(options_.keys)));
  const check::ValueId value = record(users_.size() + 1, database, true, name);
  Client& client = *users_[user].connections[database];
  client.send({"OSTRAKA.SESSION", "END"}, [](const Reply&) {});
  ++open_;
  client.send({"SET", name, std::to_string(value)}, [this, user](const Reply&) {
    --open_;
    request(user);
  });
}

check::ValueId SessionWorkload::record(std::size_t process, std::size_t database, bool writes,
                                       const std::string& name) {
  const auto value = static_cast<check::ValueId>(history_.size() + 1);
  history_.push_back({.process = process,
                      .function = writes ? check::Function::write : check::Function::read,
                      .key = fmt::format("{}/{}", options_.databases[database], name),
                      .argument = writes ? value : check::kAbsent,
                      .unknown = true,
                      .call_time = world_.now().as_nanoseconds(),
                      .line = history_.size()});
  failed_.push_back(false);
  return value;
}

void SessionWorkload::issue(std::size_t user, std::size_t database, bool writes,
                            const std::vector<std::uint64_t>& keys) {
  std::vector<std::string> command{std::string(keys.size() > 1 ? "M" : "") +
                                   (writes ? "SET" : "GET")};
  const std::size_t first = history_.size();
  for (const std::uint64_t key : keys) {
    const std::string name = unique_key(std::to_string(key));
    const check::ValueId value = record(user + 1, database, writes, name);
    command.push_back(name);
    if (writes) {
      command.push_back(std::to_string(value));
    }
  }
  ++open_;
  users_[user].connections[database]->send(
      command,
      [this, first, count = keys.size()](const Reply& reply) { finish(first, count, reply); });
}

void SessionWorkload::finish(std::size_t first, std::size_t count, const Reply& reply) {
  --open_;
  world_.scheduler().mix(first);
  if (reply.text.contains("a session needs")) {
    world_.mark("session_without_majority");
  }
  for (std::size_t i = 0; i < count; ++i) {
    check::Operation& operation = history_[first + i];
    failed_[first + i] = reply.outcome == Outcome::failed;
    if (reply.outcome != Outcome::ok) {
      continue;
    }
    operation.unknown = false;
    ++ok_;
    if (operation.function == check::Function::write) {
      ++writes_ok_;
      continue;
    }
    const std::string& text = count == 1 ? reply.text : reply.items.at(i);
    std::from_chars(text.data(), text.data() + text.size(), operation.observed);
  }
}

// Reads each node's local replica, where the node has a replica.
void SessionWorkload::read_final_state() {
  for (const std::string& node : world_.names()) {
    for (std::size_t database = 0; database < options_.databases.size(); ++database) {
      Client& client = *final_readers_.emplace_back(std::make_unique<Client>(
          world_, fmt::format("final.{}.{}", node, database), prng_.next()));
      client.use_database(options_.databases[database]);
      client.prefer(node);
      client.send({"READONLY", "ANY"}, [](const Reply&) {});
      for (std::uint32_t key = 0; key < options_.keys; ++key) {
        const std::string name = unique_key(std::to_string(key));
        const std::size_t at = history_.size();
        record(users_.size() + 1, database, false, name);
        history_[at].is_final = true;
        ++open_;
        client.send({"GET", name}, [this, at](const Reply& reply) { finish(at, 1, reply); });
      }
    }
  }
}

std::string SessionWorkload::judge() {
  std::vector<check::Operation> judged;
  for (std::size_t i = 0; i < history_.size(); ++i) {
    if (!failed_[i]) {
      judged.push_back(history_[i]);
    }
  }
  // Reports the weakest violated level, which is the most informative.
  using check::SessionLevel;
  for (const SessionLevel level :
       {SessionLevel::read_your_writes, SessionLevel::monotonic_reads,
        SessionLevel::monotonic_writes, SessionLevel::writes_follow_reads, SessionLevel::causal,
        SessionLevel::sequential, SessionLevel::eventual}) {
    const auto report = check::check_sessions(level, judged, {.steps_max = 200'000'000});
    if (!report.has_value()) {
      return "E2: " + report.error().context;
    }
    if (report->verdict == check::Verdict::valid) {
      continue;
    }
    std::string text =
        fmt::format("E2: not {}: {}", check::name_of(level),
                    report->verdict == check::Verdict::invalid ? check::text_of(report->anomaly)
                                                               : std::string_view(report->reason));
    for (const check::Operation& each : report->operations) {
      const bool reads = each.function == check::Function::read;
      text += fmt::format("\n    user {} {} {}={} at {} us{}", each.process,
                          reads ? "read" : "wrote", each.key, reads ? each.observed : each.argument,
                          each.call_time / 1000, each.unknown ? " (unknown)" : "");
    }
    return text;
  }
  return {};
}

}  // namespace ostraka::sim::internal
