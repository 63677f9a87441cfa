// Administrative requests about shards: list, split, merge, move, leadership transfer and unsafe
// recovery.
//
// Threads: one reactor.
#pragma once

#include "base/result.h"
#include "cluster/admin/api/request_context.h"
#include "model/directory.h"

#include <memory>
#include <string>

namespace ostraka::admin {

class ShardRequests {
 public:
  explicit ShardRequests(RequestContext& context) : context_(context), parts_(context.parts()) {}

  // Each is a RequestContext::Handler.
  void list_shards(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void split(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void merge(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void move(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void transfer(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void unpin(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  void recover(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);

 private:
  void pin_leader(const std::string& body, cluster::ReadDirectory now, OnReply on_reply);
  [[nodiscard]] base::Status check_orders() const;
  // Stores the order in the directory and replies with `answer`.
  void keep(const model::ManualPlacementRecord& order, const cluster::ReadDirectory& now,
            std::string answer, OnReply on_reply);
  // The operation in progress on the shard, as text for operators; empty if there is none.
  [[nodiscard]] std::string activity_of(model::ShardId shard,
                                        const model::Directory& directory) const;

  RequestContext& context_;
  const RequestContext::Parts& parts_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::admin
