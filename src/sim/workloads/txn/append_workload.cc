#include "sim/workloads/txn/append_workload.h"

#include <algorithm>
#include <utility>

namespace ostraka::sim::internal {
namespace {

// After this many appends the list is replaced, which keeps reads short and absent keys frequent.
constexpr std::uint32_t kAppendsToOneList = 32;

// An argument for each key: what to append, or nothing to read it.
constexpr const char* kAppendScript =
    "local answers = {} "
    "for i, key in ipairs(KEYS) do "
    "  answers[i] = ARGV[i] == '' and redis.call('LRANGE', key, 0, -1) "
    "               or redis.call('RPUSH', key, ARGV[i]) "
    "end "
    "return answers";

bool has(const std::vector<check::MicroOperation>& operations, check::Access access) {
  return std::ranges::count(operations, access, &check::MicroOperation::access) != 0;
}

void note_seen(check::MicroOperation& operation, const Reply& answer) {
  for (const std::string& element : answer.items) {
    operation.seen.push_back(std::stoull(element));
  }
}

}  // namespace

AppendWorkload::AppendWorkload(World& world, CrossShardOptions options,
                               std::uint32_t scripts_percent)
    : CrossShardWorkload(world, "appends", std::move(options)), scripts_percent_(scripts_percent) {
  for (std::size_t place = 0; place < options_.keys; ++place) {
    lists_.push_back(key_at(place));
    places_.push_back({.list = place});
  }
}

check::MicroOperation AppendWorkload::append_to(std::size_t place) {
  if (places_[place].appends == kAppendsToOneList) {
    places_[place] = {.list = lists_.size()};
    lists_.push_back(key_at(place, "." + std::to_string(lists_.size())));
  }
  ++places_[place].appends;
  return {.access = check::Access::append, .key = places_[place].list, .value = ++values_};
}

check::MicroOperation AppendWorkload::read_of(std::size_t place) const {
  return {.access = check::Access::read, .key = places_[place].list};
}

std::vector<AppendWorkload::Command> AppendWorkload::commands_of(
    const Operations& operations) const {
  std::vector<Command> commands;
  for (const check::MicroOperation& operation : operations) {
    const Key& key = lists_[operation.key];
    if (operation.access == check::Access::read) {
      commands.push_back({key.database, {"LRANGE", key.name, "0", "-1"}});
    } else {
      commands.push_back({key.database, {"RPUSH", key.name, std::to_string(operation.value)}});
    }
  }
  return commands;
}

std::optional<AppendWorkload::Command> AppendWorkload::script_of(
    const Operations& operations) const {
  Command script{lists_[operations.front().key].database,
                 {"EVAL", kAppendScript, std::to_string(operations.size())}};
  for (const check::MicroOperation& operation : operations) {
    if (lists_[operation.key].database != script.database) {
      return std::nullopt;
    }
    script.words.push_back(lists_[operation.key].name);
  }
  for (const check::MicroOperation& operation : operations) {
    const bool reads = operation.access == check::Access::read;
    script.words.push_back(reads ? std::string() : std::to_string(operation.value));
  }
  return script;
}

void AppendWorkload::act(std::size_t at) {
  if (!options_.uses_snapshots && prng_.chance(1, 6)) {
    run_watching(at);
    return;
  }
  const bool only_reads = prng_.chance(1, 5);
  // An ordering anomaly is visible only to a reader of two writes that share no shard.
  const std::int64_t most = !options_.reads_by_snapshots ? 4 : only_reads ? 16 : 2;
  Operations operations;
  for (std::int64_t left = prng_.between(1, most); left > 0; --left) {
    const std::size_t place = prng_.below(options_.keys);
    operations.push_back(only_reads || prng_.chance(1, 3) ? read_of(place) : append_to(place));
  }
  const bool reads = has(operations, check::Access::read);
  if ((options_.reads_by_snapshots && !has(operations, check::Access::append)) ||
      (options_.uses_snapshots && ((reads && operations.size() > 1) || prng_.chance(1, 2)))) {
    run_open(at, std::move(operations), /*at_snapshot=*/true);
  } else if (options_.uses_interactive && prng_.chance(1, 2)) {
    run_open(at, std::move(operations), options_.uses_snapshots);
  } else {
    run(at, std::move(operations));
  }
}

void AppendWorkload::obey(std::size_t at, OrderKind kind) {
  Operations operations;
  for (std::size_t place = 0; place < options_.keys; ++place) {
    operations.push_back(kind == OrderKind::write ? append_to(place) : read_of(place));
  }
  run(at, std::move(operations));
}

void AppendWorkload::read_all(std::size_t at) {
  Operations operations;
  for (std::uint64_t list = 0; list < lists_.size(); ++list) {
    operations.push_back({.access = check::Access::read, .key = list});
  }
  run(at, std::move(operations));
}

void AppendWorkload::run(std::size_t at, Operations operations) {
  const std::vector<Command> commands = commands_of(operations);
  const bool writes = has(operations, check::Access::append);
  const std::optional<Command> script =
      prng_.chance(scripts_percent_, 100) ? script_of(operations) : std::nullopt;
  const std::size_t index = begin(at, std::move(operations));
  if (commands.size() == 1 && !script.has_value()) {
    ask(at, commands.front(), [this, at, index](const Reply& reply) {
      end(index, reply.outcome, {reply});
      next(at);
    });
    return;
  }
  auto done = [this, at, index, writes](const Reply& reply) {
    if (writes) {
      count_write(reply);
    }
    end(index, reply.outcome, reply.parts);
    next(at);
  };
  if (script.has_value()) {
    ask(at, *script, done);
  } else {
    exec(at, commands, done);
  }
}

void AppendWorkload::run_open(std::size_t at, Operations operations, bool at_snapshot) {
  const std::vector<Command> commands = commands_of(operations);
  const std::size_t index = begin(at, std::move(operations));
  exec_open(
      at, {at_snapshot ? "SNAPSHOT" : serializable_for(commands)}, commands,
      [](const std::vector<Reply>&) { return std::vector<Command>(); },
      [this, at, index](const Reply& reply) {
        count_write(reply);
        end(index, reply.outcome, reply.parts);
        next(at);
      });
}

void AppendWorkload::run_watching(std::size_t at) {
  const std::size_t place = prng_.below(options_.keys);
  const Operations looks{read_of(place)};
  const Operations writes{append_to(other_than(place))};
  const std::size_t index = begin(at, {looks.front(), writes.front()});
  exec_watching(
      at, commands_of(looks),
      [this, index, writes](const std::vector<Reply>& seen) {
        note_seen(history_[index].operations.front(), seen.front());
        return commands_of(writes);
      },
      [this, at, index](const Reply& reply) {
        count_write(reply);
        const bool has_changed = reply.outcome == Outcome::ok && reply.type == '_';
        end(index, has_changed ? Outcome::failed : reply.outcome, reply.parts);
        next(at);
      });
}

std::size_t AppendWorkload::begin(std::size_t at, Operations operations) {
  history_.push_back({.process = at + 1,
                      .outcome = check::Outcome::unknown,
                      .call_time = now_ns(),
                      .operations = std::move(operations)});
  return history_.size() - 1;
}

void AppendWorkload::end(std::size_t index, Outcome outcome, const std::vector<Reply>& answers) {
  check::Transaction& transaction = history_[index];
  transaction.return_time = now_ns();
  if (outcome == Outcome::failed) {
    transaction.outcome = check::Outcome::failed;
  } else if (outcome == Outcome::ok) {
    transaction.outcome = check::Outcome::ok;
    const std::size_t first = transaction.operations.size() - answers.size();
    for (std::size_t i = 0; i < answers.size(); ++i) {
      note_seen(transaction.operations[first + i], answers[i]);
    }
  }
}

std::string AppendWorkload::judge() {
  check::Spelling spelling;
  for (const Key& list : lists_) {
    spelling.keys.push_back(list.name);
  }
  const check::IsolationReport report = check::check_isolation(
      options_.uses_snapshots ? check::Isolation::snapshot : check::Isolation::strict_serializable,
      history_, spelling);
  if (report.verdict == check::Verdict::valid) {
    return CrossShardWorkload::judge();
  }
  return (options_.uses_snapshots ? "I-X2: no snapshot isolation: "
                                  : "I-X2: not strictly serializable: ") +
         report.reason + "\n" + check::explain(report, history_, spelling);
}

}  // namespace ostraka::sim::internal
