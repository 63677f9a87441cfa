// Applies the commands of a replication stream or an append-only file to a cluster, each command
// once.
//
// Commands go in transactions, and each of them writes its number into a key, kProgressKey:
// when the answer to one is lost, that key tells whether it was carried out. Those about
// libraries and scripts, which no transaction takes, go alone and do no harm when they come twice.
// Threads: one.
#pragma once

#include "base/result.h"
#include "client/redis_server.h"
#include "migrate/expiry/deferred_expiry.h"
#include "migrate/follow/command_source.h"
#include "migrate/follow/command_translation.h"
#include "migrate/load/rejections.h"

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::migrate {

struct StreamScope {
  std::uint64_t first_database = 0;  // of the source, until the first SELECT
  bool is_one_of_several = false;    // other masters of a Redis Cluster write to the same database
  // The databases of the cluster that a FLUSHALL empties. Nothing: all that take commands.
  std::optional<std::set<std::uint64_t>> flushed_databases = {};
};

class StreamFollower {
 public:
  // `source`, `held` and `refusals` outlive this.
  StreamFollower(client::RedisServer target, CommandSource& source, StreamScope scope,
                 DeferredExpiries& held, Rejections& refusals);

  // Applies the next commands, if there are any, or waits a moment for the cluster. Errors: those
  // of the source; malformed; unauthenticated; unsupported if the import cannot be kept exact.
  [[nodiscard]] base::Status step();

  [[nodiscard]] std::uint64_t applied() const { return applied_; }  // commands
  // The last step found no complete command.
  [[nodiscard]] bool is_idle() const { return is_idle_; }
  // Bytes of the stream whose commands are carried out, and of those that have come behind them.
  [[nodiscard]] std::uint64_t executed() const { return executed_; }
  [[nodiscard]] std::uint64_t behind() { return unread() + buffer_.size() + (taken_ - executed_); }
  [[nodiscard]] std::uint64_t unread() { return source_.left(); }
  // The last step sent commands that are not known to be applied; the next one tries again.
  [[nodiscard]] bool must_retry() const { return must_retry_; }
  [[nodiscard]] const std::string& problem() const { return problem_; }  // empty: none

 private:
  struct Command {
    std::uint64_t database = 0;
    std::string name;   // its first words, for people
    std::string bytes;  // the request
    bool goes_alone = false;
    bool swaps_databases = false;
    std::string refusal = {};  // why it is not sent at all
  };
  using Group = std::vector<Command>;
  enum class Outcome : std::uint8_t { done, apart, again };

  // The next commands that go together: transactions of the source are whole. Empty: they have not
  // come yet.
  [[nodiscard]] base::Result<Group> take();
  [[nodiscard]] base::Status add(std::span<const base::ByteView> words, std::uint64_t database,
                                 Group& group);
  // Why a command to that database of the source cannot be applied. Empty: it can.
  [[nodiscard]] std::string rejection_reason(std::span<const std::string_view> words,
                                             std::uint64_t database) const;
  static void add_translated(const CommandArguments& words, std::uint64_t database, Command command,
                             Group& group);
  // In groups that can be carried out, without what cannot be sent.
  void enqueue(Group taken);
  [[nodiscard]] base::Result<Outcome> carry_out(const Group& group);
  [[nodiscard]] Outcome send_alone(const Command& command);
  [[nodiscard]] Outcome send_transaction(const Group& group);
  [[nodiscard]] Outcome classify_reply(const Group& group, const std::vector<std::size_t>& owners,
                                       const client::Reply& answer);
  [[nodiscard]] std::string mark() const;
  Outcome lose(const std::string& problem);

  client::RedisServer target_;
  CommandSource& source_;
  StreamScope scope_;
  DeferredExpiries& held_;
  Rejections& refusals_;
  std::optional<client::RedisClient> client_;  // in the database of kProgressKey
  std::string buffer_;                         // read, and not taken
  std::uint64_t database_;
  std::deque<Group> groups_;  // taken, and not carried out
  std::string id_;            // of this run
  std::uint64_t number_ = 1;  // of the next transaction
  std::uint64_t applied_ = 0;
  bool is_idle_ = false;
  std::uint64_t taken_ = 0;  // bytes of the stream, out of the buffer
  std::uint64_t executed_ = 0;
  bool is_in_doubt_ = false;
  bool must_retry_ = false;
  std::string problem_;
};

}  // namespace ostraka::migrate
