// Between the directory and the copies here whose shards are appointed: tells each what is
// recorded, and has recorded what they ask for, if the record is still the one that they judged by.
// What many shards want at once, as after the loss of a node, is one change.
//
// It decides nothing, and repeats nothing that has failed: a copy asks again as long as it wants
// to. Threads: one reactor.
#pragma once

#include "base/time.h"
#include "cluster/directory/directory_access.h"
#include "cluster/log.h"
#include "model/directory.h"
#include "port/executor.h"
#include "replica/listener.h"
#include "store/store.h"

#include <map>
#include <memory>
#include <vector>

namespace ostraka::cluster {

class Appointments final : public replica::Appointer {
 public:
  struct Parts {
    port::Executor& executor;
    store::Store& store;
    DirectoryAccess& directory;
    Log& log;
    model::NodeId self;
  };

  explicit Appointments(const Parts& parts);

  // Of any age.
  void on_directory(const model::Directory& directory);
  // Also those that were opened since.
  void tell_copies();
  // That this node is to hold.
  [[nodiscard]] std::vector<model::ShardId> shards() const;
  void stop();

  void on_wanted(model::ShardId shard,
                 std::shared_ptr<const model::Appointment> appointment) override;

 private:
  using Shared = std::shared_ptr<const model::Appointment>;
  struct Wish {
    Shared appointment;
    base::Instant at;
  };

  void go_on();
  void record(const ReadDirectory& now);
  void learn(model::ShardId shard, const Shared& appointment);
  void say(model::ShardId shard, const model::Appointment& recorded) const;
  void end_round();

  Parts parts_;
  std::map<model::ShardId, Shared> known_;  // the newest
  std::map<model::ShardId, Wish> wishes_;
  std::unique_ptr<port::Timer> timer_;
  bool is_asking_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::cluster
