// Test fixture: the sites "a", "b", ... with the multi-leader keyspace `carts`.
#pragma once

#include "node/tests/fixtures/two_clusters_test.h"

#include <gmock/gmock.h>
#include <nlohmann/json.hpp>

#include <map>
#include <string>

namespace ostraka::node::testing {

class SitesTest : public TwoClustersTest {
 protected:
  static constexpr int kCarts = 20;

  // `fields` are further members of the keyspace's definition, each after a comma.
  void begin(const Names& sites, const std::string& fields = {}, std::size_t nodes = 1) {
    sites_ = sites;
    for (const std::string& site : sites) {
      start_cluster(site, nodes);
    }
    for (const std::string& site : sites) {
      create(site, fields);
    }
    await_following();
  }

  void create(const std::string& site, const std::string& fields = {}) {
    add_other_sites(site);
    create_keyspace(site + "1",
                    R"("name":"carts","database":20,"shards":2,"replication":"multi-leader",)"
                    R"("sites":)" +
                        nlohmann::json(sites_).dump() + fields);
  }

  void add_other_sites(const std::string& site) {
    for (const std::string& other : sites_) {
      const nlohmann::json body{{"name", other}, {"addresses", redis_addresses(other)}};
      ASSERT_TRUE(other == site || is_ok(post(site + "1", "site/add", body.dump())));
    }
  }

  void set_sites(const Names& sites) {
    sites_ = sites;
    for (const std::string& site : sites) {
      add_other_sites(site);
      const nlohmann::json body{{"name", "carts"}, {"sites", sites}};
      if (!status(site).is_null()) {
        ASSERT_THAT(post(site + "1", "keyspace/alter", body.dump()), ::testing::HasSubstr(" 200 "));
      }
    }
  }

  // The keyspace's entry in /admin/sites; null while there is no leader.
  nlohmann::json status(const std::string& site) {
    const std::string response = http(leader_of(site), "GET", "/admin/sites");
    return is_ok(response)
               ? nlohmann::json::parse(response.substr(response.find('{')))["keyspaces"][0]
               : nlohmann::json();
  }

  void await_following() {
    for (const std::string& site : sites_) {
      nlohmann::json last;
      ASSERT_TRUE(poll([&] {
        last = status(site);
        return !last.is_null() && std::ranges::all_of(last["links"], [](const auto& link) {
          return link["state"] == "following";
        });
      })) << last;
    }
  }

  // As run_until(), for conditions that take many seconds.
  bool poll(const std::function<bool()>& condition) {
    for (int i = 0; i < 240; ++i) {
      if (condition()) {
        return true;
      }
      run_for(Duration::milliseconds(250));
    }
    return false;
  }

  std::string at(const std::string& site, const std::string& line) {
    return say(leader_of(site), line, kCarts);
  }

  // Every site comes to give this reply, and still gives it after the changes have gone round.
  void expect_everywhere(const std::string& line, const std::string& reply) {
    for (const std::string& site : sites_) {
      poll([&] { return at(site, line) == reply; });
    }
    run_for(Duration::milliseconds(500));
    for (const std::string& site : sites_) {
      EXPECT_EQ(at(site, line), reply) << line << " at site " << site;
    }
  }

  Names sites_;
};

}  // namespace ostraka::node::testing
