// What workloads of transactions over shards have in common: keys that lie all over several
// databases, and clients that send commands and MULTI … EXEC about them.
//
// Threads: one. Ownership: the world outlives it.
#pragma once

#include "sim/workloads/client_workload.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim::internal {

struct CrossShardOptions {
  std::uint32_t clients = 4;
  std::uint32_t keys = 6;
  std::vector<std::uint32_t> databases = {0};  // which have the keys in turn
  std::int64_t think_ms_max = 20;
  std::int64_t start_ms = 0;   // until then only c1 does anything
  bool is_strict = false;      // there are no faults: no command may end in an error
  bool clocks_differ = false;  // except in one that says so
  bool uses_snapshots = false;
  bool reads_by_snapshots = false;  // what only reads, and nothing else
  bool uses_interactive = false;    // some are OSTRAKA.BEGIN SERIALIZABLE, with and without locks
};

class CrossShardWorkload : public ClientWorkload {
 public:
  void start() override;
  void stop() override;
  void read_final_state() override;
  // To c1, a client besides the others, which does nothing by itself.
  bool order(std::size_t client, OrderKind kind, const std::string& node) override;
  [[nodiscard]] OrderState order_state(std::size_t client) const override;
  [[nodiscard]] std::string judge() override;
  [[nodiscard]] std::uint64_t writes_ok() const override { return writes_ok_; }

 protected:
  struct Key {
    std::uint32_t database = 0;
    std::string name;
  };
  struct Command {
    std::uint32_t database = 0;
    std::vector<std::string> words;
  };

  CrossShardWorkload(World& world, std::string kind, CrossShardOptions options);

  // One operation of this client, which ends with next().
  virtual void act(std::size_t at) = 0;
  // The same, of a schedule.
  virtual void obey(std::size_t at, OrderKind /*kind*/) { act(at); }
  // At the quiet end, where no command may fail.
  virtual void read_all(std::size_t at) = 0;

  // Places 0 to `keys` − 1 are spread evenly between the keys of `registers`, where scenarios cut.
  [[nodiscard]] Key key_at(std::size_t place, const std::string& suffix = {}) const;
  [[nodiscard]] std::vector<Key> all_keys() const;
  // Another place than this one.
  [[nodiscard]] std::size_t other_than(std::size_t place);

  // Several may be in flight, for as long as is_connected().
  void ask(std::size_t at, const Command& command, Client::OnReply then);
  // The reply has a part for each command; it is nil when a watched key has changed.
  void exec(std::size_t at, const std::vector<Command>& commands, Client::OnReply then);
  // At one moment, by MGET where that can be; the reply has a part for each key.
  void get_all(std::size_t at, const std::vector<Key>& keys, Client::OnReply then);
  // As exec(), with `looks` answered before, and the keys in their second words watched. `decide`
  // gets their replies.
  using Decide = std::move_only_function<std::vector<Command>(const std::vector<Reply>&)>;
  void exec_watching(std::size_t at, const std::vector<Command>& looks, Decide decide,
                     Client::OnReply then);
  // OSTRAKA.BEGIN with these words, `looks`, and what `decide` makes of their replies, committed.
  // The reply is that of the first one to fail, or that of the commit with a part for each look.
  void exec_open(std::size_t at, std::vector<std::string> terms, const std::vector<Command>& looks,
                 Decide decide, Client::OnReply then);
  // For exec_open() about the keys of these: what can be locked is, every other time.
  [[nodiscard]] std::string serializable_for(const std::vector<Command>& commands);
  // Of a write of several keys.
  void count_write(const Reply& reply);
  void next(std::size_t at);

  // Of any node, past its gateway.
  void ask_router(codec::CommandBuilder command, router::CallbackClient::OnResults then);
  // Of the key, for such a command.
  [[nodiscard]] model::KeyspaceId keyspace_of(const Key& key) const;
  // By a clock that is right.
  [[nodiscard]] std::int64_t true_ms() const;

  // By the connection on which its operation began.
  [[nodiscard]] bool is_connected(std::size_t at) const;
  [[nodiscard]] Client& client(std::size_t at) { return *lanes_[at].client; }
  [[nodiscard]] std::int64_t now_ns() const { return world_.now().as_nanoseconds(); }

  const CrossShardOptions options_;

 private:
  struct Lane {
    std::unique_ptr<Client> client;
    std::optional<std::uint64_t> connection;  // whose node knows all databases
    std::uint32_t selected = 0;
    bool got_tryagain = false;   // since the last EXEC
    bool reads_history = false;  // its workload judges what is said of the time
  };

  void when_ready(std::size_t at, port::Closure then);
  // Whether a command had to be sent for that.
  bool select(std::size_t at, std::uint32_t database);
  void send(std::size_t at, const std::vector<std::string>& words, Client::OnReply then);

  std::vector<Lane> lanes_;  // the last one is c1
  std::map<std::uint32_t, model::KeyspaceId> keyspaces_;
  std::string ordered_node_;
  OrderState order_state_ = OrderState::none;
  OrderState last_of_ordered_ = OrderState::none;
  std::uint64_t writes_ok_ = 0;
  base::Instant written_at_;
  base::Instant stopped_at_;
  bool is_final_ = false;
};

}  // namespace ostraka::sim::internal
