// What a connection has between OSTRAKA.BEGIN and its end. Its calls come here in place of the
// connection's session, one at a time: the connection takes no command while another one is in
// flight, so each knows whether the transaction has failed.
//
// A transaction that has failed stays, without anything of its own, until its client ends it: what
// a pipeline has behind the failure must not be done by itself. Threads: the server's reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "router/router.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

class Channels;  // channels.h

class InteractiveTransaction final : public router::Session, private router::Call {
 public:
  struct Settings {
    bool is_read_only = false;
    bool is_snapshot = false;
    bool is_locking = false;
    std::optional<base::WallTime> at = {};
    base::Instant began;
    base::Duration time_max;
    std::size_t message_bytes_max = 0;
  };
  InteractiveTransaction(std::unique_ptr<router::Transaction> transaction, const Settings& terms);
  // One whose beginning was refused with this error reply.
  explicit InteractiveTransaction(std::string_view refusal) { fail(refusal); }
  ~InteractiveTransaction() override;

  void submit(router::Call& call) override;
  [[nodiscard]] std::size_t in_flight() const override { return call_ == nullptr ? 0 : 1; }
  // The next call is the commit.
  void commit_next() { commits_ = true; }

  // `error`: the reply that says why. The first one counts.
  void fail(std::string_view error);
  void fail_if_overdue(base::Instant now);
  // A keyspace that it finds dropped may be a database that has gone back to the home shard.
  void note_move() { has_seen_migration_ = true; }
  [[nodiscard]] bool has_failed() const { return !refusal_.empty(); }
  // The reply to everything from then on. It begins with the same word as the first error.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
  [[nodiscard]] bool is_read_only() const { return terms_.is_read_only; }
  [[nodiscard]] bool is_snapshot() const { return terms_.is_snapshot; }
  [[nodiscard]] bool may_have_written() const { return may_have_written_; }

  // `messages`: codec::append() of each. False: they are too many, and it has failed.
  [[nodiscard]] bool hold_back(base::ByteView messages);
  // When it has committed.
  void publish(Channels& channels) const;
  [[nodiscard]] std::size_t held_bytes() const { return messages_.size(); }

  static constexpr std::string_view kTooManyMessages =
      "ERR the transaction has too many messages to publish";

 private:
  void complete(const base::Result<base::ByteView>& results) override;
  [[nodiscard]] base::Error with_advice(base::Error error) const;
  void complete_script(router::Call& call, base::ByteView results);

  Settings terms_;
  std::string refusal_;
  std::string messages_;
  bool commits_ = false;
  bool may_have_written_ = false;
  bool has_seen_migration_ = false;
  router::Call* call_ = nullptr;                      // for which this one is under way
  std::unique_ptr<router::Transaction> transaction_;  // null: it has failed
};

}  // namespace ostraka::gateway::resp
