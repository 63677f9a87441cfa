#include "sim/swarm/draw.h"

#include "base/prng.h"
#include "sim/engines.h"

#include <fmt/format.h>

#include <array>
#include <initializer_list>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::sim::internal {
namespace {

constexpr int kFirstDatabase = 17;
constexpr int kCacheDatabase = 25;
constexpr int kRestoredDatabase = 26;
constexpr int kRunMs = 20'000;
constexpr std::uint64_t kStandbyOneIn = 4;
constexpr std::uint64_t kSitesOneIn = 4;

// In a third of the runs, the data is larger than the engines' memory.
int draw_cached_keys(std::uint64_t seed) {
  constexpr std::array kSizes = {0, 0, 0, 0, 64, 1024};
  return kSizes.at(base::Prng(seed ^ 0x636f6c64).below(kSizes.size()));
}

// Uses a generator of its own, so that the other choices of a seed do not depend on it.
std::int64_t draw_reactors(std::uint64_t seed) {
  base::Prng prng(seed ^ 0x6c6f6f7073);
  return prng.chance(1, 3) ? prng.between(2, 4) : 1;
}

// Like draw_reactors(), with a generator of its own.
std::string draw_operator_mishaps(std::uint64_t seed) {
  base::Prng prng(seed ^ 0x636f70696573);
  std::string lines;
  for (const char* kinds : {"clone,rollback", "lose_admin_replies"}) {
    if (prng.chance(1, 4)) {
      lines += fmt::format("random 1000 {} every 2500 {}\n", kRunMs - 4'000, kinds);
    }
  }
  return lines;
}

class Draw {
 public:
  explicit Draw(std::uint64_t seed)
      : prng_(seed ^ 0x737761726d),
        has_standby_(base::Prng(seed ^ 0x7374616e646279).chance(1, kStandbyOneIn)),
        recovers_(base::Prng(seed ^ 0x7265636f766572).chance(1, 5)),
        loss_drill_(base::Prng(seed ^ 0x6c6f7365).below(4)),
        cached_keys_(draw_cached_keys(seed)),
        cache_kind_(base::Prng(seed ^ 0x6576696374).below(6)),
        reactors_(draw_reactors(seed)),
        pauses_heartbeats_(base::Prng(seed ^ 0x7061757365).chance(1, 3)),
        has_tickets_(base::Prng(seed ^ 0x7469636b657473).chance(1, 5)),
        has_observers_(base::Prng(seed ^ 0x6f627365727665).chance(1, 5)),
        has_lease_reads_(base::Prng(seed ^ 0x6c65617365).chance(1, 3)),
        converts_(base::Prng(seed ^ 0x636f6e76657274).chance(1, 2)),
        sets_limits_(base::Prng(seed ^ 0x6c696d697473).chance(1, 4)),
        model_prng_(seed ^ 0x6d6f64656c),
        has_long_lists_(model_prng_.chance(1, 3)),
        has_sentinels_(model_prng_.chance(1, 4)),
        has_waiting_clients_(base::Prng(seed ^ 0x77616974).chance(1, 4)),
        store_prng_(seed ^ 0x73746f7265),
        log_prng_(seed ^ 0x6c6f676f6e6c79),
        has_log_replicas_(log_prng_.chance(1, 3)) {}

  std::string scenario(const protocol::EngineProbe* demanded) {
    const protocol::EngineProbe* drawn =
        prng_.chance(1, 2) ? &default_engine() : engines()[prng_.below(engines().size())].probe;
    line("engine {}", (demanded != nullptr ? demanded : drawn)->name);
    cluster();
    has_standby_ = has_standby_ && latency_ms_ <= 40;
    has_streams_ = latency_ms_ <= 40 && prng_.chance(1, 3);
    const std::int64_t keyspaces = prng_.between(1, 3);
    for (int i = 0; i < keyspaces; ++i) {
      keyspace(kFirstDatabase + i);
    }
    workloads();
    cache();
    modelled_workloads();
    faults();
    store_faults();
    site_faults();
    admin_commands();
    if (prng_.chance(1, 3)) {
      etcd_keyspace(kFirstDatabase + static_cast<int>(keyspaces));
    }
    if (has_standby_) {
      standby();
    }
    if (prng_.chance(1, kSitesOneIn)) {
      sites();
    }
    // That workload compares its restore with a historical read, which a conversion ends.
    if (backs_up_ && text_.contains("workload backups") && prng_.chance(1, 2) && !converts_) {
      restore();
    }
    freezes();
    line("options {} table_bytes={}\nrun {}", options_, table_bytes(), kRunMs);
    return std::move(text_);
  }

 private:
  void cluster() {
    const int voters = one_of({3, 3, 5});
    const int spares = voters == 3 ? one_of({0, 1, 2}) : 0;
    nodes_ = voters + spares;
    line("nodes {}\nspares {}\njoiners {}", voters, spares, one_of({0, 1, 2}));
    latency_ms_ = one_of({0, 0, 0, 5, 40, 150});
    line("network link_latency_ms={}", latency_ms_);
    const int dead_after_ms = one_of({4'000, 10'000, 300'000});
    options_ = fmt::format(
        "dead_after_ms={} verify_every_ms={} cached_keys={} reactors={} "
        "list_segments={:d} sentinel={:d} recover={:d} pause_heartbeats={:d}",
        dead_after_ms, one_of({0, 4'000}), cached_keys_, reactors_, has_long_lists_, has_sentinels_,
        recovers_, pauses_heartbeats_);
    options_ += loss_drill_ < 2 ? fmt::format(" lose={}", loss_drill_ + 1) : "";
    options_ += has_lease_reads_ ? " lease_reads=1" : "";
    options_ += has_log_replicas_ ? " zones=abwabab" : "";
    loses_data_ = prng_.chance(1, 3);
  }

  // Long lists, old versions and change logs would make thousands of the smallest tables, as in a
  // shard of 30 GB. One manifest would then be larger than all the log that a node retains, so no
  // new replica could catch up, and a compaction would outlast the run.
  [[nodiscard]] int table_bytes() const {
    if (has_long_lists_) {
      return 8192;
    }
    return backs_up_ || has_streams_ || has_standby_ ? 4096 : 0;
  }

  // The other kinds may acknowledge a write that only one node has, so they may legitimately lose
  // data when a node is lost permanently.
  void keyspace(int database) {
    const std::int64_t kind = loses_data_ ? 0 : prng_.between(0, 6);
    const std::string start = fmt::format("keyspace k{0} {0}", database);
    if (kind >= 5) {
      const int quorum = one_of({1, 2});
      line("{0} ring replicas=3 read_quorum={1} write_quorum={1}", start, quorum);
      line("workload carts clients={} keys=3 database={} think_ms=300", nodes_, database);
      return;
    }
    databases_.push_back(database);
    std::string partition(one_of<std::string_view>(
        {"range split_at=register3,register6", "range", "slots shards=3"}));
    const bool is_per_key = prng_.chance(1, 3);
    partition += is_per_key ? " pipeline_order=per-key" : "";
    ordered_database_ = is_per_key ? ordered_database_ : database;
    partition += member_order_of(database);
    partition += has_streams_ ? " changes_ms=3600000" : "";
    if (kind == 4) {
      line("{} {} replication=chain replicas=3", start, partition);
    } else if (kind == 3) {
      const auto mode = one_of<std::string_view>({"protection", "availability"});
      line("{} {} replication=primary-backup mode={} replicas={}", start, partition, mode,
           one_of({2, 3}));
    } else {
      const int most = nodes_ >= 5 ? 5 : 3;
      partition += prng_.chance(1, 4) ? " split_tags=true" : "";
      const auto engine =
          one_of<std::string_view>({"", "", "", " engine=multi-paxos", " engine=zab"});
      const bool is_shared = store_prng_.chance(1, 2);
      if (is_shared) {
        partition += " storage=shared store=cold";
        has_store_ = true;
      }
      const int replicas = one_of({loses_data_ ? most : 1, 3, 3, most});
      line("{} {}{}", start, partition, voters(engine, replicas, is_shared));
    }
    single_key_workload(database);
    if (has_streams_) {
      line("workload changes database={} think_ms=300", database);
    }
  }

  // Log-only replicas need Raft, and shared storage if they are the majority.
  std::string voters(std::string_view engine, int replicas, bool is_shared) {
    if (!has_log_replicas_ || log_prng_.chance(1, 4)) {
      return fmt::format("{} replicas={}", engine, replicas);
    }
    if (is_shared && log_prng_.chance(2, 3)) {
      return " engine=raft replicas=1 log_replicas=2";
    }
    return fmt::format(" engine=raft zone_replicas=a={0},b={0} log_replicas=w=1",
                       nodes_ >= 5 ? 2 : 1);
  }

  void cache() {
    if (cache_kind_ == 0) {
      line("workload cache database=7");  // a standby's workload swaps and flushes lower ones
    } else if (cache_kind_ == 1) {
      line("keyspace k{0} {0} slots shards=2 replicas={1}", kCacheDatabase, nodes_ >= 5 ? 5 : 3);
      line("workload cache database={}", kCacheDatabase);
    }
  }

  void modelled_workloads() {
    const auto any_database = [this] { return databases_[model_prng_.below(databases_.size())]; };
    if (has_long_lists_) {
      line("workload long_lists database={}", any_database());
    }
    if (model_prng_.chance(1, 3)) {
      line("workload conditions database={}", any_database());
    }
    if (has_waiting_clients_) {
      line("workload subscribers think_ms=400");
      line("workload queues queues=2 consumers=2 think_ms=400");
    }
    if (has_sentinels_) {
      line("workload sentinel");
    }
  }

  // Comes after the standby's workload, which must first make the cluster writable again.
  void restore() {
    const int source = databases_.front();
    line("keyspace k{0} {0} {1} replicas={2}{3}", kRestoredDatabase,
         one_of<std::string_view>({"range", "slots shards=2"}), nodes_ >= 5 ? 5 : 3,
         member_order_of(source));
    line("workload restores database={} target={} pause_ms={}", source, kRestoredDatabase,
         kRunMs / 2);
  }

  static std::string_view member_order_of(int database) {
    return database % 2 == 0 ? " member_order=redis" : "";
  }

  // Drifting clocks may shorten a lease, by their difference at a change of leader.
  void etcd_keyspace(int database) {
    const int most = nodes_ >= 5 ? 5 : 3;
    line("keyspace k{0} {0} etcd{1}", database,
         voters("", one_of({loses_data_ ? most : 1, 3, most}), /*is_shared=*/false));
    // The other workloads allow for shards with history only if `backs_up_` is set.
    line(
        "workload etcd clients=2 watchers=2 leases={} think_ms=300 slack_ms=500 database={} "
        "snapshot_ms=3000 backup_ms=3000 backup_meta={:d}",
        one_of({0, 1, 2}), database, backs_up_);
  }

  void single_key_workload(int database) {
    const std::string_view workload = one_of<std::string_view>(
        {"registers clients=3 keys=10 think_ms=200", "registers clients=3 keys=10 think_ms=200",
         "counters clients=2 keys=6 think_ms=200 scripts_percent=20 once_percent=30",
         "lists clients=2 keys=3 think_ms=200", "pipelines clients=1 gap_ms=150 padding=36840",
         "walks clients=2 keys=12 think_ms=200 ranges=1 flush_one_in=30"});
    line("workload {} database={}", workload, database);
  }

  void workloads() {
    single_key_workload(0);
    if (!databases_.empty() && prng_.chance(1, 3)) {
      line("workload selects database={}", databases_.front());
    }
    // After an outage of more than 15 s, shards with history or changes may refuse the first
    // transaction with TRYAGAIN, because the times of their last entries are too far apart.
    backs_up_ = !databases_.empty() && latency_ms_ <= 40 && prng_.chance(1, 2);
    if (backs_up_) {
      line("workload backups clients=2 keys=7 think_ms=400 clocks_differ=1 databases={}",
           fmt::join(databases_, ","));
      line("workload scanned_bank clients=2 keys=8 think_ms=400 clocks_differ=1 database={}",
           databases_.back());
    }
    if (has_tickets_ && !databases_.empty() && latency_ms_ <= 40) {
      line("workload tickets clients=6 keys=8 think_ms=400 clocks_differ={:d} databases={}",
           backs_up_ || has_streams_ || has_standby_, databases_.front());
    }
    if (has_observers_ && ordered_database_ != 0 && latency_ms_ <= 40) {
      line("workload observers clients=3 think_ms=400 clocks_differ={:d} database={}",
           backs_up_ || has_streams_ || has_standby_, ordered_database_);
    }
    if (reactors_ > 1 && !databases_.empty() && latency_ms_ <= 40) {
      line(
          "workload rivals clients=2 keys=6 depth=6 bursts_percent=100 think_ms=400 "
          "clocks_differ={:d} databases={}",
          backs_up_ || has_streams_ || has_standby_, databases_.back());
    }
    databases_.push_back(0);
    // A transaction takes several round trips. Over long links conflicts let too few commit for the
    // workloads' demand of progress.
    if (latency_ms_ <= 40 && prng_.chance(2, 3)) {
      line("workload {} clients=2 keys=8 think_ms=400 clocks_differ={:d} databases={}",
           one_of<std::string_view>({"bank", "appends scripts_percent=50"}),
           backs_up_ || has_streams_ || has_standby_, fmt::join(databases_, ","));
    }
  }

  // The clients of the other workloads stay at the first cluster, which is read-only while it is
  // the standby. It may be promoted, but only `replaces_data` fences it and discards its data.
  std::string_view role_changes(bool replaces_data) {
    if (replaces_data) {
      return one_of<std::string_view>(
          {"promote", "promote,promote", "switchover,promote,promote", "sync,promote", "failover"});
    }
    return one_of<std::string_view>({"", "", "switchover,switchover,switchover,switchover",
                                     "sync,switchover,switchover,switchover",
                                     "switchover,promote,switchover", "switchover,failover"});
  }

  void remove_workloads() {
    for (std::size_t at = 0; (at = text_.find("\nworkload ", at)) != std::string::npos;) {
      text_.erase(at, text_.find('\n', at + 1) - at);
    }
  }

  void standby() {
    // The file of lost writes must not be on a node that is lost.
    const bool replaces_data = !loses_data_ && prng_.chance(1, 3);
    if (replaces_data) {
      remove_workloads();  // they expect their acknowledged writes to last
    }
    const std::string_view operations = role_changes(replaces_data);
    // A copy from one node would turn a keyspace in protection mode into a consensus keyspace.
    const int nodes = replaces_data ? 3 : one_of({1, 3, 3});
    const int spares = nodes == 3 ? one_of({0, 1}) : 0;
    const int link_ms = one_of({0, 5, 40});
    const int start_ms = one_of({0, 3'000, operations.empty() ? 10'000 : 0});
    const int cut_ms = one_of({0, 2'000, 6'000});
    const std::vector<std::string_view> kinds =
        some_of({"crash", "bounce", "power", "power_all", "pause", "isolate", "slow_disk",
                 "full_disk", "fail_sync", "clock_rate", "shard_split_inside", "shard_merge",
                 "shard_hand", "shard_drain"},
                one_of({0U, 30U, 60U}));
    line(
        "workload standby nodes={} spares={} link_ms={} start_ms={} until_ms={} cut_ms={} "
        "think_ms={} databases={} fault_ms={} faults={} operations={} switch_back=1 traced={}",
        nodes, spares, link_ms, start_ms, kRunMs, cut_ms, replaces_data ? 300 : 800,
        fmt::join(databases_, ","), one_of({600, 1500}), fmt::join(kinds, ","), operations,
        has_streams_ ? databases_.front() : 0);
  }

  // The shortest retention makes a site catch up by a copy after a long cut.
  void sites() {
    const int most = nodes_ >= 5 ? 5 : 3;
    const int sites = one_of({2, 3, 3, 4});
    const int nodes = sites == 4 ? 1 : one_of({1, 1, 3});
    const auto topology = one_of<std::string_view>({"mesh", "star", "ring"});
    const auto policy = one_of<std::string_view>(
        {"merge", "merge", "siblings", "last-writer-wins", "site-priority"});
    const int shards = one_of({1, 3});
    const int retention_ms = one_of({10'000, 3'600'000});
    const int link_ms = one_of({0, 40, 150});
    const int cut_ms = one_of({0, 2'000, 6'000});
    const int cut_max_ms = one_of({1'500, 20'000});
    const std::vector<std::string_view> kinds =
        some_of({"crash", "bounce", "power", "power_all", "pause", "slow_disk", "full_disk",
                 "clock_rate", "shard_split_inside", "shard_merge"},
                one_of({0U, 30U, 60U}));
    const int session_ms = one_of({0, 3'000, 3'000});
    const int clock_ahead_ms = one_of({0, 0, 700, 8'000});
    line(
        "workload sites sites={} nodes={} topology={} conflict={} shards={} replicas={} "
        "site_retention_ms={} link_ms={} cut_ms={} cut_max_ms={} until_ms={} think_ms=600 "
        "session_ms={} clock_ahead_ms={} fault_ms=2000 faults={}",
        sites, nodes, topology, policy, shards, loses_data_ ? most : 3, retention_ms, link_ms,
        cut_ms, cut_max_ms, kRunMs, session_ms, clock_ahead_ms, fmt::join(kinds, ","));
  }

  void faults() {
    const std::vector<std::string_view> kinds = some_of(
        {"crash", "bounce", "power", "power_all", "pause", "cut", "isolate", "one_way", "reset",
         "firewall", "slow_disk", "full_disk", "full_disk", "fail_sync", "clock_rate"},
        one_of({0U, 20U, 20U, 50U}));
    if (!kinds.empty()) {
      line("random 1000 {} every {} {}", kRunMs, one_of({600, 1500, 3000}), fmt::join(kinds, ","));
    }
  }

  // Read leases, etcd's leases and the lock of an automatic failover promise nothing if clocks
  // stand still.
  void freezes() {
    const bool needs_clocks = has_lease_reads_ || text_.contains("failover") ||
                              (text_.contains("workload etcd") && !text_.contains(" leases=0"));
    if (!needs_clocks) {
      line("random 1000 {} every 3000 freeze", kRunMs - 4'000);
    }
  }

  void store_faults() {
    constexpr std::array kKinds{"store_crash", "store_outage,store_cut,store_errors",
                                "store_crash,store_outage,store_cut,store_errors"};
    if (has_store_ && store_prng_.chance(3, 4)) {
      line("random 1000 {} every 3000 {}", kRunMs, kKinds.at(store_prng_.below(kKinds.size())));
    }
  }

  void site_faults() {
    if (has_log_replicas_ && log_prng_.chance(3, 4)) {
      line("random 1000 {} every 4000 zone_power,zone_cut,shard_power", kRunMs);
    }
  }

  void admin_commands() {
    std::vector<std::string_view> kinds =
        some_of({"split", "split",   "merge",   "merge",  "move",     "transfer", "pin",   "unpin",
                 "drain", "label",   "join",    "remove", "promote",  "leader",   "alter", "create",
                 "drop",  "reshard", "recover", "verify", "settings", "zones",    "users", "rules"},
                one_of({30U, 50U, 80U}));
    if (loses_data_) {
      const auto loss = one_of<std::string_view>({"lose", "spoil"});
      kinds.insert(kinds.end(), {loss, one_of<std::string_view>({"lose", "spoil"}), "join"});
    }
    if (kinds.empty()) {
      kinds = {"split", "merge"};
    }
    if (converts_) {
      kinds.insert(kinds.end(), 1 + (kinds.size() / 8), "convert");
    }
    if (has_log_replicas_ && log_prng_.chance(1, 2)) {
      kinds.insert(kinds.end(), 1 + (kinds.size() / 8), "log_replicas");
    }
    if (sets_limits_) {
      kinds.insert(kinds.end(), 1 + (kinds.size() / 8), "limits");
    }
    line("operator 1000 {} every {} {}", kRunMs, one_of({300, 800, 2000}), fmt::join(kinds, ","));
  }

  template <typename Value>
  Value one_of(std::initializer_list<Value> values) {
    return *(values.begin() + prng_.below(values.size()));
  }

  std::vector<std::string_view> some_of(std::initializer_list<std::string_view> all,
                                        std::uint64_t percent) {
    std::vector<std::string_view> chosen;
    for (const std::string_view each : all) {
      if (prng_.chance(percent, 100)) {
        chosen.push_back(each);
      }
    }
    return chosen;
  }

  template <typename... Arguments>
  void line(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    fmt::format_to(std::back_inserter(text_), format, std::forward<Arguments>(arguments)...);
    text_ += '\n';
  }

  base::Prng prng_;
  bool has_standby_;          // a second cluster follows the first
  bool recovers_;             // the run ends with `ostraka recover`
  std::uint64_t loss_drill_;  // otherwise 0 and 1 end it with the loss of nodes
  int cached_keys_;
  std::uint64_t cache_kind_;  // 0: database 1 has a size limit; 1: a keyspace has; otherwise none
  std::int64_t reactors_;
  bool pauses_heartbeats_;
  bool has_tickets_;
  bool has_observers_;
  bool has_lease_reads_;
  bool converts_;  // the operator copies keyspaces into new shards
  bool sets_limits_;
  base::Prng model_prng_;  // separate, so that the other choices of a seed do not depend on it
  bool has_long_lists_;
  bool has_sentinels_;
  bool has_waiting_clients_;
  base::Prng store_prng_;  // likewise separate
  base::Prng log_prng_;    // likewise separate
  bool has_log_replicas_;
  bool has_store_ = false;
  std::string text_;
  std::string options_;
  int nodes_ = 0;  // at the start
  int latency_ms_ = 0;
  bool has_streams_ = false;    // each sharded keyspace has a change stream and a consumer
  bool loses_data_ = false;     // nodes are lost permanently or their files are corrupted
  int ordered_database_ = 0;    // has the pipeline order `connection`; 0: none has
  bool backs_up_ = false;       // the workloads `backups` and `scanned_bank` run
  std::vector<int> databases_;  // databases used in transactions
};

}  // namespace

std::string draw_swarm(std::uint64_t seed, const protocol::EngineProbe* engine) {
  return Draw(seed).scenario(engine) + draw_operator_mishaps(seed);
}

}  // namespace ostraka::sim::internal
