// Commands that wait until a key has something: BLPOP and its kind.
//
// A blocked command is a waiter of the router. When it is its turn it takes the element by the
// command that does so without waiting, in a session that is not its connection's: so what was
// taken for a client that has gone is known, and goes back to where it was. Entries of streams stay
// for others, so XREAD and XREADGROUP look first: what is there is read at once, of every stream;
// if nothing is, they wait for what comes behind that moment. docs/design/0014-waiting.md. Threads:
// the server's reactor.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "codec/command/operation.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/command_table.h"
#include "gateway/resp/connection/client_state.h"
#include "gateway/resp/server/server_context.h"
#include "port/executor.h"
#include "router/blocking/waiter.h"
#include "router/router.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::gateway::resp {

// Whom it answers. Told once, as the last thing.
class BlockedClient {
 public:
  BlockedClient() = default;
  BlockedClient(const BlockedClient&) = delete;
  BlockedClient& operator=(const BlockedClient&) = delete;
  virtual ~BlockedClient() = default;
  // The results of one operation. `began`: when it was its turn.
  virtual void on_served(Render render, base::Instant began,
                         const base::Result<base::ByteView>& results) = 0;
  // Nothing was taken. Empty: its time is over.
  virtual void on_unblocked(std::string_view error) = 0;
};

enum class Unblock : std::uint8_t { as_timeout, as_error };

class BlockedCommands;

// Requires words that `encode` accepts.
struct BlockingArguments {
  CommandId id;
  EncodeFunction encode;
  Arguments args;
};

class BlockedCommand final : public router::Waiter, public router::Call {
 public:
  BlockedCommand(BlockedCommands& all, BlockedClient& client, const ClientState& state,
                 const BlockingArguments& command);

  // Every earlier command of its connection has its answer.
  void start();
  // The client has gone. The command ends by itself, and may be destroyed from then on.
  void abandon();
  void unblock(Unblock how);
  [[nodiscard]] bool has_begun() const { return state_ != State::idle; }
  // False: it has nothing, and nothing is on its way.
  [[nodiscard]] bool is_being_served() const {
    return state_ == State::taking || state_ == State::peeking;
  }
  [[nodiscard]] std::uint64_t client_id() const { return client_id_; }
  [[nodiscard]] bool has_client() const { return client_ != nullptr; }
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

  void on_wakeup(std::size_t key) override;
  void complete(const base::Result<base::ByteView>& results) override;

 private:
  friend class BlockedCommands;
  enum class State : std::uint8_t {
    idle,         // earlier commands come first
    peeking,      // whether there is something to read of streams
    waiting,      // for its turn
    taking,       // the command that takes is on its way
    backing_off,  // it was refused, and is tried again a little later
    returning,    // what was taken for a client that has gone is on its way back
  };

  void wait();
  void on_empty_wakeup();
  void proceed();
  // Its database has got another place.
  [[nodiscard]] bool has_database_migrated() const;
  void peek_streams();
  void on_peeked(base::ByteView results);
  void take(Arguments args);
  void on_refused(const base::Error& error);
  void give_back(base::ByteView results);
  void submit(codec::CommandBuilder& builder, State state);
  void on_time();
  void arm();
  void end();
  void give_up();
  [[nodiscard]] bool found_nothing(base::ByteView results) const;
  // Why a consumer of a group that has waited can't go on; empty: it can.
  [[nodiscard]] std::string_view lost_group(base::ByteView results) const;

  BlockedCommands& all_;
  std::uint64_t number_ = 0;  // among them
  BlockedClient* client_;     // null: it has gone
  const ClientState* client_state_;
  const std::uint64_t client_id_;
  const CommandId id_;
  const EncodeFunction encode_;
  std::vector<std::string> args_;
  std::size_t held_bytes_ = 0;
  State state_ = State::idle;
  bool has_peeked_ = false;
  bool checks_all_keys_ = false;  // in this turn, and not only the key that has called
  bool saw_wrong_type_ = false;   // a key got one during the wait: it must not hide the others
  std::optional<Unblock> unblock_reason_;  // it is not to wait any more
  base::Instant ends_at_ = base::Instant::never();
  base::Instant began_;
  base::Instant retry_at_ = base::Instant::never();
  bool returns_ = false;  // resting: what is tried again
  Render render_ = Render::value;
  std::unique_ptr<port::Timer> timer_;
};

// All of a server, also those whose clients have gone.
class BlockedCommands {
 public:
  explicit BlockedCommands(ServerContext& server);
  // Calls nobody. What is on its way back then may be lost.
  ~BlockedCommands();
  BlockedCommands(const BlockedCommands&) = delete;
  BlockedCommands& operator=(const BlockedCommands&) = delete;

  [[nodiscard]] BlockedCommand& begin(BlockedClient& client, const ClientState& state,
                                      const BlockingArguments& command);
  // False: this client is not blocked.
  bool unblock(std::uint64_t client, Unblock how);
  // Who waits in a database that has moved goes on waiting in its new place.
  void follow_databases();
  [[nodiscard]] bool empty() const { return all_.empty(); }

 private:
  friend class BlockedCommand;
  void remove(BlockedCommand& command);

  ServerContext& server_;
  bool ending_ = false;
  std::map<std::uint64_t, std::unique_ptr<BlockedCommand>> all_;  // by number
  std::uint64_t last_number_ = 0;
  std::vector<std::unique_ptr<BlockedCommand>> ended_;  // until the end of their turn
  std::unique_ptr<router::Session> session_;            // opened by the first one
  // Outlived by closures in the executor's queue.
  std::shared_ptr<BlockedCommands*> alive_;
};

}  // namespace ostraka::gateway::resp
