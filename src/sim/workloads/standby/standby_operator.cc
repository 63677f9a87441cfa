#include "sim/workloads/standby/standby_operator.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <optional>
#include <sstream>
#include <utility>

namespace ostraka::sim::internal {
namespace {

constexpr base::Duration kStatusPoll = base::Duration::milliseconds(100);
constexpr base::Duration kStatusPollIdle = base::Duration::milliseconds(700);
constexpr int kLockTtlSeconds = 5;

nlohmann::json addresses_of(const World& cluster, const std::string& scheme, int port) {
  nlohmann::json addresses = nlohmann::json::array();
  for (const std::string& name : cluster.names()) {
    addresses.push_back(fmt::format("{}{}:{}", scheme, name, port));
  }
  return addresses;
}

void allow_writes(Site& site) {
  site.may_write = true;
  ++site.epoch;
}

// An old primary keeps its leaderless keyspaces when it becomes a standby, and the new primary may
// use one of their names. Returns the keyspace that `status` asks the operator to drop, if any.
std::optional<std::string> colliding_keyspace(World& cluster, const nlohmann::json& status) {
  const std::string error = status.value("error", nlohmann::json()).dump();
  if (!error.contains("drop the local keyspace") || cluster.leader().empty()) {
    return std::nullopt;
  }
  const router::ShardMap& map = cluster.machine(cluster.leader()).node()->router()->map();
  for (const model::KeyspaceRecord& keyspace : map.directory().keyspaces) {
    if (keyspace.replication.kind == model::ReplicationKind::leaderless &&
        error.contains(fmt::format("the local keyspace '{}'", keyspace.name))) {
      return keyspace.name;
    }
  }
  return std::nullopt;
}

}  // namespace

StandbyOperator::StandbyOperator(Site& primary, Site& standby, World* lock, StandbyPlan plan)
    : primary_(&primary),
      standby_(&standby),
      lock_(lock),
      plan_(std::move(plan)),
      world_(primary.world),
      prng_(world_.prng().next()) {}

void StandbyOperator::start() {
  plan_follow(*standby_, *primary_, /*discards=*/false);
  advance(std::max(base::Instant{} + plan_.start, world_.now()) - world_.now());
}

base::Duration StandbyOperator::draw_pause() {
  const std::int64_t most = plan_.pause_max.as_microseconds();
  return base::Duration::microseconds(prng_.between(most / 4, most));
}

bool StandbyOperator::must_switch_back() const {
  return plan_.switches_back && &primary_->world != &world_;
}

bool StandbyOperator::may_stop() const {
  return plan_.may_stop || world_.marks().contains("operator_recover_lost");
}

// Empty if there is none.
std::string StandbyOperator::next_operation() {
  if (begun_ < plan_.operations.size() && world_.now() <= base::Instant{} + plan_.until) {
    return plan_.operations[begun_++];
  }
  return must_switch_back() ? "switchover" : "";
}

void StandbyOperator::plan_new_copy() {
  ++standby_->copies;
  if (std::exchange(is_synchronous_, false)) {
    steps_.push_back(
        {.site = primary_,
         .request = "mode",
         .body = R"({"mode":"async"})",
         .is_done = [](const nlohmann::json& status) { return status.at("mode") == "async"; }});
  }
  plan_follow(*standby_, *primary_, /*discards=*/true);
}

void StandbyOperator::plan_next() {
  if (std::exchange(is_stopped_, false)) {
    plan_new_copy();
    return;
  }
  const std::string operation = next_operation();
  if (operation.empty()) {
    plan_catch_up(*standby_);
    steps_.back().pause = kStatusPollIdle;
    return;
  }
  world_.note("standby operator: " + operation);
  unfinished_ = operation;
  if (operation == "switchover") {
    plan_switchover();
  } else if (operation == "sync") {
    plan_sync(/*with_lock=*/false);
  } else if (operation == "promote") {
    plan_promotion(/*is_automatic=*/false);
  } else if (operation == "failover") {
    plan_sync(/*with_lock=*/true);
    plan_promotion(/*is_automatic=*/true);
  } else {
    world_.fail("the scenario names an unknown standby operation '" + operation + "'");
    plan_catch_up(*standby_);
  }
}

void StandbyOperator::plan_follow(Site& site, Site& of, bool discards) {
  const nlohmann::json body{
      {"of", addresses_of(of.world, "", 6379)}, {"discard", discards}, {"skip_unsupported", true}};
  steps_.push_back({.site = &site,
                    .request = "follow",
                    .body = body.dump(),
                    .is_done =
                        [](const nlohmann::json& status) {
                          return status.at("role") == "standby" && status.at("state") != "stopped";
                        },
                    .then = [&site] { site.has_readers = true; }});
  plan_catch_up(site);
}

void StandbyOperator::plan_catch_up(Site& site) {
  const auto follows = [this](const nlohmann::json& status) {
    term_ = status.at("term").get<std::int64_t>();
    is_stopped_ = status.at("state") == "stopped";
    if (is_stopped_ && !may_stop()) {
      world_.fail("I-S2: the standby has stopped: " + status.dump());
    }
    return is_stopped_ || status.at("state") == "following";
  };
  const auto then = [this, &site] {
    site.has_writers = true;
    unfinished_ = is_stopped_ ? "the standby has stopped" : "";
    if (must_switch_back()) {
      unfinished_ += "the first cluster is not the primary";
    }
    world_.mark(is_stopped_ ? "standby_stopped" : "standby_following");
  };
  steps_.push_back({.site = &site, .is_done = follows, .then = then, .pause = draw_pause()});
}

void StandbyOperator::plan_switchover() {
  allow_writes(*standby_);
  steps_.push_back({.site = standby_,
                    .request = "switchover",
                    .body = "{}",
                    .is_done =
                        [term = term_](const nlohmann::json& status) {
                          return status.at("role") == "primary" && status.at("term") > term;
                        },
                    .then =
                        [this] {
                          primary_->may_write = false;
                          std::swap(primary_, standby_);
                          world_.mark("switchover");
                        }});
  steps_.push_back({.site = primary_, .is_done = [term = term_](const nlohmann::json& status) {
                      return status.at("term") > term;
                    }});
  plan_catch_up(*primary_);
}

void StandbyOperator::plan_sync(bool with_lock) {
  nlohmann::json body{{"mode", "sync"}};
  if (with_lock) {
    body["lock"] = addresses_of(*lock_, "http://", 2379);
    body["lock_ttl_seconds"] = kLockTtlSeconds;
    allow_writes(*standby_);  // from now on any outage may cause the failover
  }
  const auto is_on = [with_lock](const nlohmann::json& status) {
    return (status.at("mode") == "sync" && status.at("lock").empty() != with_lock) ||
           (with_lock && status.at("role") == "fenced");
  };
  steps_.push_back({.site = primary_,
                    .request = "mode",
                    .body = body.dump(),
                    .is_done = is_on,
                    .then = [this] { is_synchronous_ = true; },
                    .pause = draw_pause()});
}

void StandbyOperator::plan_promotion(bool is_automatic) {
  Site& old_primary = *primary_;
  // The old primary's clients keep writing to it during the outage.
  steps_.push_back({.then = [this] { isolated_ = primary_; }, .pause = draw_pause()});
  steps_.push_back({.then = [this] { allow_writes(*standby_); }});
  steps_.push_back(
      {.site = standby_,
       .request = is_automatic ? "" : "promote",
       .body = R"({"force":true})",
       .is_done = [](const nlohmann::json& status) { return status.at("role") == "primary"; },
       .then =
           [this, is_automatic] {
             // Only the lock stops a primary that cannot be reached.
             primary_->may_write = primary_->may_read = !is_automatic;
             std::swap(primary_, standby_);
             world_.mark(is_automatic ? "failover" : "promotion");
           },
       .pause = draw_pause()});
  steps_.push_back({.then = [this] {
    isolated_ = nullptr;
    world_.heal_all();
  }});
  plan_failback(old_primary, *standby_);
}

void StandbyOperator::plan_failback(Site& old_primary, Site& new_primary) {
  const auto has_saved = [this, &old_primary](const nlohmann::json& status) {
    if (status.at("state") == "fenced") {
      read_lost_writes(old_primary, status.at("lost_writes"));
    }
    return status.at("state") == "fenced";
  };
  steps_.push_back(
      {.site = &old_primary,
       .is_done = has_saved,
       .then = [&old_primary] { old_primary.may_write = old_primary.may_read = false; },
       .pause = draw_pause()});
  steps_.push_back({.then = [this, &old_primary] {
    is_synchronous_ = false;
    old_primary.may_read = true;
    ++old_primary.epoch;
    ++old_primary.copies;
    world_.mark("failback");
  }});
  plan_follow(old_primary, new_primary, /*discards=*/true);
}

// The node loses power first, because the file must be durable when the status names it.
void StandbyOperator::read_lost_writes(Site& site, const nlohmann::json& report) {
  if (!report.is_object() || report.at("complete") != true) {
    site.world.fail("I-S4: the lost writes were not saved: " + report.dump());
    return;
  }
  if (report.at("changes") == 0) {
    return;
  }
  const auto node = report.at("node").get<std::string>();
  const auto path = report.at("file").get<std::string>();
  site.world.crash(node, CrashKind::power);
  const std::optional<std::string> file =
      site.world.machine(node).disk().contents(path.substr(path.rfind("lost/")));
  site.world.start(node);
  std::istringstream lines(file.value_or(""));
  std::uint64_t changes = 0;
  for (std::string line; std::getline(lines, line); ++changes) {
    const std::string key = nlohmann::json::parse(line).value("key", "");
    saved_.insert(key);
    if (!is_synchronous_) {
      excused_.insert(key);
    }
  }
  if (report.at("changes") != changes) {
    site.world.fail(fmt::format("I-S4: the file has {} changes: {}", changes, report.dump()));
  }
}

// Repeated at each poll, because the end of any other network fault heals all links.
void StandbyOperator::isolate(Site& site) {
  for (const World* other : world_.clusters()) {
    if (other != &site.world) {
      site.world.cut(site.world.names(), other->names());
    }
  }
}

void StandbyOperator::advance(base::Duration after) {
  if (isolated_ != nullptr) {
    isolate(*isolated_);
  }
  world_.scheduler().schedule(world_.now() + after, sim_ports::OwnerId{}, [this] {
    if (has_ended_) {
      return;
    }
    if (steps_.empty()) {
      plan_next();
    }
    if (steps_.front().site == nullptr) {
      finish_step();
    } else {
      ask("standby", {}, [this](const Operator::Answer& answer) { on_status(answer); });
    }
  });
}

void StandbyOperator::ask(const std::string& path, const std::string& body,
                          Operator::OnAnswer then) {
  World& cluster = steps_.front().site->world;
  const std::vector<std::string> names = cluster.present();
  const std::string& node = names[prng_.below(names.size())];
  cluster.admin_operator().ask(
      node, path, body, [this, node, path, go = std::move(then)](const auto& answer) mutable {
        world_.note(fmt::format("standby operator at {}: {}: {} {}", node, path, answer.status,
                                answer.body.substr(0, answer.body.find('\n'))));
        go(answer);
      });
}

void StandbyOperator::on_status(const Operator::Answer& answer) {
  const Step& step = steps_.front();
  const auto status = nlohmann::json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  if (has_ended_ || !status.contains("role")) {
    advance(kStatusPoll);
    return;
  }
  if (step.is_done(status)) {
    finish_step();
    return;
  }
  if (step.request == "switchover" && status.at("state") == "stopped" && may_stop()) {
    steps_.clear();
    plan_new_copy();
    advance(kStatusPoll);
    return;
  }
  unfinished_ = fmt::format("the cluster of {} has the status {} {}",
                            step.site->world.names().front(), status.dump(), last_refusal_);
  if (const auto name = colliding_keyspace(step.site->world, status)) {
    ask("keyspace/drop", nlohmann::json{{"name", *name}}.dump(),
        [this](const Operator::Answer&) { advance(kStatusPoll); });
    return;
  }
  if (step.request.empty()) {
    advance(kStatusPoll);
    return;
  }
  ask("standby/" + step.request, step.body, [this](const Operator::Answer& reply) {
    last_refusal_ =
        fmt::format("after {}: {} {}", steps_.front().request, reply.status, reply.body);
    advance(kStatusPoll);
  });
}

void StandbyOperator::finish_step() {
  const Step step = std::move(steps_.front());
  steps_.pop_front();
  last_refusal_.clear();
  if (step.then) {
    step.then();
  }
  advance(step.pause);
}

}  // namespace ostraka::sim::internal
