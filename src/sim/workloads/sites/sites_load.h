// The clients of a multi-leader keyspace, at every site, and the checks that they make as they run.
//
// - Each site rewrites its own note with the numbers of the notes that it has read. Whoever reads a
//   note must also see those (causal order).
// - Transfers between counters keep a total of 0 at every site, because they arrive whole.
// - A member of a set is added once. Once a site has seen it go, it never returns there.
// - Each site keeps extending the TTL of a hash. While it does so in time, the hash stays whole.
// - Other writes cover the data types, TTLs and conflicts. Only the final comparison checks those.
//
// Threads: one. Ownership: the clusters outlive it.
#pragma once

#include "sim/workloads/client_workload.h"
#include "sim/workloads/standby/site_client.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct SitesLoadOptions {
  std::uint32_t database = 0;
  std::int64_t think_ms_max = 0;
  bool adds_increments = true;  // the conflict policy does
  // No site needs a copy, and a commit wait covers the clock skew. The notes can then be in several
  // shards, and transfers must be whole.
  bool is_ordered_across_shards = false;
  std::int64_t session_ms = 0;      // the TTL that the sites keep extending; 0: none
  std::int64_t clock_ahead_ms = 0;  // the clocks of the second site jump by this much
};

class SitesLoad : public ClientWorkload {
 public:
  void start() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 protected:
  using Words = std::vector<std::string>;
  // The sorted items of each key's content.
  using Contents = std::map<std::string, Words>;

  SitesLoad(World& world, SitesLoadOptions options);
  // Call for each site before start().
  void add_clients(World& site);
  // Runs the world until the site has answered.
  [[nodiscard]] Contents read_contents(std::size_t site);
  // Checks that no acknowledged increment, addition or removal is missing.
  [[nodiscard]] std::string check_acknowledged(Contents contents) const;

 private:
  using Act = void (SitesLoad::*)(std::size_t);
  struct Lane {
    std::size_t site = 0;
    std::unique_ptr<SiteClient> client;
    Act act = nullptr;
  };
  struct Session {
    std::string key = {};
    std::set<std::string> fields = {};  // acknowledged
    base::Instant alive_until = {};
  };
  struct SiteView {
    Session session;
    std::int64_t note = 0;
    std::set<std::string> present;
    std::set<std::string> gone;
  };

  void next(std::size_t at);
  // Ends the lane's turn unless `then` sends again.
  void send(std::size_t at, const std::vector<Words>& commands, Client::OnReply then);
  void write_note(std::size_t at);
  void check_notes(std::size_t site, const Reply& notes);
  void count(std::size_t at);
  void change_set(std::size_t at);
  void check_set(std::size_t site, const Reply& members);
  void refresh_session(std::size_t at);
  void vary(std::size_t at);
  [[nodiscard]] Words read_notes() const;
  // An unsafe recovery may undo writes.
  void fail(const std::string& violation);

  const SitesLoadOptions options_;
  std::vector<Lane> lanes_;
  std::vector<SiteView> views_;
  std::int64_t increments_ok_ = 0;
  std::int64_t increments_unknown_ = 0;
  std::set<std::string> added_;     // acknowledged
  std::set<std::string> removing_;  // attempted
  std::set<std::string> removed_;   // acknowledged
  std::vector<Session> persisted_;
  std::uint64_t serial_ = 0;
  std::uint64_t writes_ok_ = 0;
};

}  // namespace ostraka::sim::internal
