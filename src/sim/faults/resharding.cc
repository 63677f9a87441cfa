#include "sim/faults/resharding.h"

#include "sim/operator.h"

#include <charconv>
#include <functional>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr base::Duration kMovePollInterval = base::Duration::milliseconds(40);
constexpr std::uint64_t kTakenBackOneIn = 5;

std::string order_of(const std::string& database, const std::string& partition) {
  const std::string cuts = partition == "range"   ? R"(,"split_at":["register3","register6"])"
                           : partition == "slots" ? R"(,"shards":2)"
                                                  : "";
  return R"({"name":")" + database + R"(","partition":")" + partition + '"' + cuts + "}";
}

// Sends the request in a separate event and records it in the trace.
void ask_later(World& world, const std::string& path, const std::string& body,
               const std::function<void(const Operator::Answer&)>& on_answer) {
  world.scheduler().schedule(world.now(), sim_ports::OwnerId{}, [&world, path, body, on_answer] {
    world.admin_operator().insist(path, body, [&world, path, on_answer](const auto& answer) {
      world.note(path + ": " + answer.body.substr(0, answer.body.find('\n')));
      on_answer(answer);
    });
  });
}

// Passes `then` whether the database is unsharded.
void await_place(World& world, const std::string& database, const std::function<void(bool)>& then) {
  ask_later(world, "keyspace/show", R"({"name":")" + database + R"("})",
            [&world, database, then](const Operator::Answer& answer) {
              if (answer.body.contains(R"("move")") || !answer.body.contains(R"("partition")")) {
                world.scheduler().schedule(
                    world.now() + kMovePollInterval, sim_ports::OwnerId{},
                    [&world, database, then] { await_place(world, database, then); });
                return;
              }
              const bool is_whole = answer.body.contains(R"("whole")");
              world.mark(is_whole ? "database_whole" : "database_cut");
              world.mark("move_ended");
              then(is_whole);
            });
}

// `instead`, if given, is requested immediately after the first placement.
void place(World& world, const std::string& database, const std::string& order,
           const std::string& instead, const std::function<void(bool)>& then) {
  world.admin_operator().insist("keyspace/alter", order,
                                [&world, database, instead, then](const Operator::Answer& answer) {
                                  if (answer.body.contains("clearing up")) {
                                    world.mark("move_taken_back");
                                  }
                                  instead.empty() ? await_place(world, database, then)
                                                  : place(world, database, instead, {}, then);
                                });
}

// `now` is the database's current or most recent partitioning.
void shuttle(World& world, const std::string& database, base::Instant until, bool is_whole,
             const std::string& now) {
  if (world.now() >= until) {
    return;
  }
  const std::string cut = !is_whole ? now : now == "range" ? "slots" : "range";
  const std::string stay =
      R"({"name":")" + database + R"(","partition":")" + (is_whole ? "whole" : cut) + R"("})";
  world.mark("move_begun");
  place(
      world, database, order_of(database, is_whole ? cut : "whole"),
      world.prng().below(kTakenBackOneIn) == 0 ? stay : "",
      [&world, database, until, cut](bool whole) { shuttle(world, database, until, whole, cut); });
}

}  // namespace

base::Status migrate_database(World& world, const std::vector<std::string>& words) {
  if (words.size() != 3) {
    return base::fail(base::ErrorCode::invalid_argument, "'" + words[0] + "' of what?");
  }
  if (words[0] == "place") {
    world.mark("move_begun");
    place(world, words[1], order_of(words[1], words[2]), {}, [](bool /*is_whole*/) {});
    return {};
  }
  std::int64_t ms = 0;
  std::from_chars(words[2].data(), words[2].data() + words[2].size(), ms);
  shuttle(world, words[1], world.now() + base::Duration::milliseconds(ms), true, "slots");
  return {};
}

bool have_migrations_ended(const World& world) {
  const auto count = [&marks = world.marks()](const std::string& name) {
    const auto found = marks.find(name);
    return found == marks.end() ? 0 : found->second;
  };
  return count("move_begun") == count("move_ended");
}

}  // namespace ostraka::sim::internal
