// Keeps a node's users and revoked certificates in line with the directory, and records the
// members' certificates while the node leads. Design: docs/design/0050.
//
// Invariant: after a start, no request that needs permissions begins while the node knows a leader
// and has not read the users from it. The users never go back to an older state, except to one that
// such a read returns.
//
// Failures:
// - No leader is reachable: after a short wait the node serves with the newest users that it has
//   stored, like any node that is cut off. When it reads the current users, it closes the
//   connections of those that have changed.
// - The node has never had the directory, or its file is damaged: it waits for a leader.
//
// Threads: one reactor.
#pragma once

#include "base/time.h"
#include "codec/cluster/access.h"
#include "gateway/auth/user_store.h"
#include "model/directory.h"
#include "node/access/access_file.h"
#include "node/lifecycle/node_context.h"
#include "port/task/task_group.h"

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::node {

class AccessSync final : public gateway::auth::UserStore {
 public:
  // Reads the file, which blocks. Requires the transport; the other calls require all components.
  explicit AccessSync(NodeContext& node);

  // The local replica's directory has changed.
  void on_directory(const model::Directory& directory);
  // The leader of the meta shard may have changed.
  void on_leader();
  // Called twice a second.
  void tick();
  void stop();
  // This node leads, and a member with this name is being removed or its revocation is not stored
  // yet. A node that asks to join under that name has to ask again.
  [[nodiscard]] bool is_removal_pending(const std::string& name) const;

  // gateway::auth::UserStore
  void when_loaded(std::move_only_function<void()> then) override;
  void change(std::string changes, OnChanged on_changed) override;

 private:
  struct Waiter {
    base::Instant deadline;
    std::move_only_function<void()> then;
  };

  void adopt(codec::Access access);
  // `directory` comes from a linearizable read.
  void confirm(const model::Directory& directory);
  void read_from_leader();
  port::Task<> read_and_confirm();
  port::Task<base::Result<std::size_t>> change_users(std::string changes);
  void update_loading();
  void wake_waiters();
  void record_certificates();
  [[nodiscard]] std::vector<codec::MemberCertificate> latest_certificates() const;
  [[nodiscard]] std::vector<codec::MemberCertificate> connected_certificates() const;
  [[nodiscard]] std::shared_ptr<const model::Configuration> committed_members() const;
  [[nodiscard]] bool knows_leader() const;

  NodeContext& node_;
  AccessFile file_;
  codec::Access access_;
  model::AccessRecord local_;  // the last record from the local replica
  bool is_file_damaged_ = false;
  bool is_confirmed_ = false;
  bool is_stopped_ = false;
  bool is_reading_ = false;
  bool is_recording_ = false;
  base::Instant patience_ends_ = base::Instant::never();  // never: the node does not serve yet
  std::deque<Waiter> waiters_;
  port::TaskGroup tasks_{node_.environment.executor};
};

}  // namespace ostraka::node
