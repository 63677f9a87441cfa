#include "cli/etcd_import/running_source.h"

#include "cli/commands.h"
#include "cli/migrate/etcd/etcd_changes.h"
#include "cli/migrate/etcd/etcd_source.h"
#include "cli/migrate/follow/live_import.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

// A cutover while clients still write would split them between two stores.
constexpr std::chrono::seconds kQuietBeforeCutover{1};
constexpr std::chrono::milliseconds kRevisionPollInterval{500};

class RunningEtcdCopy {
 public:
  RunningEtcdCopy(const migrate::EtcdServer& server, const EtcdImportOptions& options,
                  EtcdImportTarget& target)
      : gateway_(server),
        source_(gateway_),
        target_(target),
        follows_(options.follows),
        copies_users_(options.copies_users.value_or(options.follows)) {}

  base::Status run() {
    OSTRAKA_TRY(source_.open());
    if (gateway_.is_logged_in()) {
      target_.keep_password(gateway_.server().user, gateway_.server().password);
    }
    OSTRAKA_TRY(read_users());
    OSTRAKA_TRY(target_.begin(point_.auth, source_.key_count(), source_.revision()));
    point_.revision = source_.revision();
    OSTRAKA_TRY(copy_keys());
    OSTRAKA_TRY(follows_ ? follow() : poll_revision());
    // After a cutover, only leases expire in the source, and no client is there to see it.
    if (!follows_ && source_revision_ != point_.revision) {
      point_.later_revision = source_revision_;
    }
    OSTRAKA_TRY(target_.finish(point_));
    if (point_.later_revision.has_value()) {
      print_error(
          fmt::format("warning: the source has moved on to revision {}; the changes after "
                      "revision {} were not copied",
                      source_revision_, point_.revision));
    }
    return {};
  }

 private:
  using Clock = std::chrono::steady_clock;

  base::Status read_users() {
    point_.omits_users = !copies_users_ && source_.has_users();
    if (copies_users_) {
      OSTRAKA_ASSIGN(point_.auth, source_.read_users_and_roles());
    }
    return {};
  }

  base::Status copy_leases(const std::set<std::int64_t>& ids) {
    OSTRAKA_ASSIGN(const etcd::LeaseTtls leases, source_.read_leases(ids));
    return target_.add_leases(leases);
  }

  // A followed source's leases are read at the cutover instead.
  base::Status copy_keys() {
    if (!follows_) {
      OSTRAKA_ASSIGN(const std::set<std::int64_t> listed, source_.list_leases());
      OSTRAKA_TRY(copy_leases(listed));
    }
    for (bool has_more = true; has_more;) {
      std::vector<etcd::KeyValue> kvs;
      OSTRAKA_ASSIGN(has_more, source_.next(kvs));
      for (etcd::KeyValue& kv : kvs) {
        if (!follows_ && kv.lease != 0 && !target_.has_lease(kv.lease)) {
          OSTRAKA_TRY(copy_leases({kv.lease}));
        }
        count_leased_key(kv.lease, 1);
        OSTRAKA_TRY(target_.add(std::move(kv)));
      }
    }
    return {};
  }

  void count_leased_key(std::int64_t lease, std::int64_t change) {
    if (lease == 0) {
      return;
    }
    keys_by_lease_[lease] += change;
    if (keys_by_lease_[lease] == 0) {
      keys_by_lease_.erase(lease);
    }
  }

  base::Status poll_revision() {
    OSTRAKA_ASSIGN(const etcd::ResponseHeader header, source_.current_header());
    if (header.revision < point_.revision) {
      return gateway_.fail(base::ErrorCode::malformed,
                           "its revision has fallen, as after a restore");
    }
    source_revision_ = header.revision;
    point_.term = header.raft_term;
    polled_at_ = Clock::now();
    return {};
  }

  base::Status apply_changes() {
    if (Clock::now() - polled_at_ >= kRevisionPollInterval) {
      OSTRAKA_TRY(poll_revision());
    }
    OSTRAKA_ASSIGN(std::vector<etcd::Event> events, changes_->next(source_revision_));
    std::map<std::string, etcd::Event*> latest;
    for (etcd::Event& event : events) {
      const std::int64_t old_lease = event.prev_kv.has_value() ? event.prev_kv->lease : 0;
      count_leased_key(old_lease, -1);
      count_leased_key(event.kv.lease, 1);
      // The leases of stopped clients go on expiring, and must not delay the cutover.
      if (event.type == etcd::EventType::put || old_lease == 0) {
        written_at_ = Clock::now();
      }
      latest[event.kv.key] = &event;
    }
    if (!latest.empty()) {
      point_.revision = changes_->revision();
      OSTRAKA_TRY(target_.advance_to(point_.revision));
    }
    for (auto& [key, event] : latest) {
      OSTRAKA_TRY(event->type == etcd::EventType::put ? target_.add(std::move(event->kv))
                                                      : target_.remove(key));
    }
    if (target_.progress().is_due()) {
      target_.progress().show(
          fmt::format("following: at revision {}, {} behind", point_.revision,
                      std::max<std::int64_t>(source_revision_ - point_.revision, 0)));
    }
    return {};
  }

  // Returns whether no client has written for a while.
  base::Result<bool> catch_up() {
    OSTRAKA_TRY(poll_revision());
    for (const std::int64_t goal = source_revision_; point_.revision < goal;) {
      OSTRAKA_TRY(apply_changes());
    }
    return Clock::now() - written_at_ >= kQuietBeforeCutover;
  }

  // Returns false if a client has written meanwhile.
  base::Result<bool> try_cutover() {
    OSTRAKA_ASSIGN(const bool was_quiet, catch_up());
    if (!was_quiet) {
      return false;
    }
    const Clock::time_point last_write = written_at_;
    OSTRAKA_ASSIGN(std::set<std::int64_t> ids, source_.list_leases());
    for (const auto& [id, keys] : keys_by_lease_) {
      ids.insert(id);
    }
    OSTRAKA_ASSIGN(const etcd::LeaseTtls leases, source_.read_leases(ids));
    OSTRAKA_TRY(read_users());
    OSTRAKA_TRY(catch_up());
    if (written_at_ != last_write) {
      return false;
    }
    OSTRAKA_ASSIGN(const std::uint64_t key_count, source_.count_keys(point_.revision));
    target_.expect_keys(key_count);
    OSTRAKA_TRY(target_.advance_to(point_.revision + 1));
    OSTRAKA_TRY(target_.add_leases(leases));
    return true;
  }

  base::Status follow() {
    changes_.emplace(gateway_, point_.revision);
    OSTRAKA_TRY(catch_up());
    migrate::LiveImport::catch_signals();
    target_.progress().end();
    fmt::print("following {}: stop its clients, and then press Ctrl-C for the cutover\n",
               gateway_.server().address);
    std::fflush(stdout);
    while (!migrate::LiveImport::is_stop_requested()) {
      OSTRAKA_TRY(apply_changes());
    }
    for (bool has_warned = false;; has_warned = true) {
      OSTRAKA_ASSIGN(const bool is_done, try_cutover());
      if (is_done) {
        return {};
      }
      if (!has_warned) {
        target_.progress().end();
        print_error(
            "waiting until the source has had no write for a second; a second Ctrl-C abandons "
            "the import");
      }
      OSTRAKA_TRY(apply_changes());
    }
  }

  migrate::EtcdGateway gateway_;
  migrate::EtcdSource source_;
  std::optional<migrate::EtcdChanges> changes_;
  EtcdImportTarget& target_;
  const bool follows_;
  const bool copies_users_;
  EtcdCopyPoint point_;
  std::map<std::int64_t, std::int64_t> keys_by_lease_;
  std::int64_t source_revision_ = 0;
  Clock::time_point polled_at_;
  Clock::time_point written_at_;
};

}  // namespace

base::Status copy_running_etcd(const migrate::EtcdServer& server, const EtcdImportOptions& options,
                               EtcdImportTarget& target) {
  return RunningEtcdCopy(server, options, target).run();
}

}  // namespace ostraka::cli
