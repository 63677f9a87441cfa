#include "sim/faults/lost_admin_replies.h"

#include "sim/operator.h"

#include <fmt/format.h>

#include <string>
#include <vector>

namespace ostraka::sim::internal {
namespace {

struct SiteChange {
  std::string gateway;
  std::string site;
  bool adds = true;
};

void send_site_change(World& world, const SiteChange& change);

void check_site_change(World& world, const SiteChange& change, const Operator::Answer& told) {
  const bool is_unknown = told.status == 0 || told.status == 500 || told.status == 504;
  const std::string leader = world.leader();
  world.admin_operator().ask(
      leader.empty() ? change.gateway : leader, "sites", "",
      [&world, change, told, is_unknown](const Operator::Answer& listed) {
        if (listed.status != 200) {
          return;
        }
        const bool is_applied = listed.body.contains('"' + change.site + '"') == change.adds;
        if (!is_unknown && is_applied != (told.status == 200)) {
          world.fail(fmt::format("the change of site {} was {}applied, but its reply was {} {}",
                                 change.site, is_applied ? "" : "not ", told.status, told.body));
        } else if (is_unknown && is_applied) {
          world.mark("admin_reply_lost");
        }
        if (is_applied && change.adds) {
          send_site_change(world, {.gateway = change.gateway, .site = change.site, .adds = false});
        }
      });
}

void send_site_change(World& world, const SiteChange& change) {
  world.admin_operator().ask(
      change.gateway, change.adds ? "site/add" : "site/remove",
      fmt::format(R"({{"name":"{}"{}}})", change.site,
                  change.adds ? R"(,"addresses":["unused:6379"])" : ""),
      [&world, change](const Operator::Answer& told) { check_site_change(world, change, told); });
  const base::Duration request_takes =
      base::Duration::milliseconds(5) + world.options().link_latency_max * 3;
  const auto delay =
      base::Duration::nanoseconds(world.prng().between(0, request_takes.as_nanoseconds()));
  world.scheduler().schedule(world.now() + delay, sim_ports::OwnerId{}, [&world, change] {
    const std::string leader = world.leader();
    world.fabric().reset_connections(change.gateway,
                                     leader == change.gateway ? "operator" : leader);
  });
}

}  // namespace

void lose_admin_replies(World& world) {
  const std::vector<std::string> names = world.present();
  send_site_change(world,
                   {.gateway = names[world.prng().below(names.size())],
                    .site = fmt::format("lost{}", world.count_workload("lost_admin_reply"))});
}

}  // namespace ostraka::sim::internal
