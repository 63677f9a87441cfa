#include "replication/replica_store/reactors/shard_reactors.h"

#include "base/assert.h"
#include "model/shard.h"
#include "port/engine_cache.h"
#include "replication/replica/reads/read_index_frame.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::store {
namespace {

// All reactors share the node's promises, so only the main reactor may change them.
bool changes_promises(base::ByteView request) {
  using Kind = replica::ReadIndexKind;
  const base::Result<replica::ReadIndexRequest> decoded =
      replica::decode_read_index_request(request);
  return decoded.has_value() && (decoded->kind == Kind::quiesce || decoded->kind == Kind::woken ||
                                 decoded->kind == Kind::promise);
}

}  // namespace

ShardReactor::ShardReactor(NodeParts& node, std::size_t index, port::Engine& engine,
                           const std::vector<model::Member>& members, const Options& options)
    : link(node, index, reads),
      reads(link),
      executor(node.reactors.executor(index)),
      engine_cache(engine.cache() == nullptr ? nullptr : engine.cache()->for_reactor(executor)),
      table_fetcher(node.tables == nullptr ? nullptr : node.tables->for_reactor(executor)),
      log(link),
      peers(link),
      host(link),
      clients(link),
      services({.self = options.self,
                .executor = executor,
                .peers = peers,
                .members = members,
                .options = options.replica,
                .protocol = options.protocol,
                .clock_offset_max = options.clock_offset_max}) {}

ShardReactors::ShardReactors(NodeParts node, port::Engine& engine,
                             const std::vector<model::Member>& members, const Options& options)
    : node_(std::move(node)) {
  OSTRAKA_ASSERT(node_.reactors.size() > 1, "there is a reactor for the replicas");
  node_.reactors.run_exclusively([&] {
    for (std::size_t index = 1; index < node_.reactors.size(); ++index) {
      reactors_.push_back(std::make_unique<ShardReactor>(node_, index, engine, members, options));
    }
  });
}

ShardReactors::~ShardReactors() {
  halt();
  hosted_.clear();
  reactors_.clear();
  node_.reactors.resume_others();
}

void ShardReactors::stop() {
  if (std::exchange(are_stopped_, true)) {
    return;
  }
  node_.reactors.stop_others();
  // A caller keeps pointers to replicas until it returns, and the executor offers no earlier point.
  node_.reactors.executor(port::kMainReactor)
      .post_end_of_turn([this, may_resume = std::weak_ptr(may_resume_)] {
        if (!may_resume.expired()) {
          resume();
        }
      });
  const port::EngineCache::Mode blocking(nullptr);  // the caller may be inside a ColdRead
  if (!hosted_.empty()) {
    node_.target_version = node_.host.target_cluster_version(hosted_.begin()->first);
  }
  // Each step causes calls only for the same and later steps. An event may close the replica of any
  // reactor, so all log writes come before it.
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    reactor->link.to_replicas.begin_bypass();
  }
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    reactor->link.to_store.begin_bypass();
  }
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    reactor->host.begin_bypass();
  }
}

void ShardReactors::resume() {
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    reactor->link.to_replicas.end_bypass();
    reactor->link.to_store.end_bypass();
    reactor->host.end_bypass();
  }
  are_stopped_ = false;
  node_.reactors.resume_others();
}

void ShardReactors::halt() {
  may_resume_.reset();
  if (!std::exchange(are_stopped_, true)) {
    node_.reactors.stop_others();
  }
}

ShardReactor& ShardReactors::choose() {
  return **std::ranges::min_element(reactors_, {}, &ShardReactor::replicas);
}

void ShardReactors::add(model::ShardId shard, ShardReactor& reactor, replica::Replica& replica) {
  OSTRAKA_ASSERT(are_stopped_, "the other reactors read the index");
  auto hosted = std::make_unique<HostedReplica>(reactor.link, shard, replica, ++replicas_added_);
  node_.hosted.insert(shard.value(), *hosted);
  hosted_.emplace(shard, std::move(hosted));
  node_.target_version = node_.host.target_cluster_version(shard);
  ++reactor.replicas;
}

void ShardReactors::remove(model::ShardId shard) {
  OSTRAKA_ASSERT(are_stopped_, "the other reactors read the index");
  const HostedReplica* const hosted = find(shard);
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    reactor->replicas -= hosted != nullptr && &hosted->link() == &reactor->link ? 1U : 0U;
  }
  node_.hosted.erase(shard.value());
  hosted_.erase(shard);
}

void ShardReactors::stop_services() {
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    reactor->services.stop();
  }
}

// The replica may have been closed since, so every reactor is asked.
bool ShardReactors::cancel_read(const replica::Read& read) {
  return std::ranges::any_of(reactors_, [&read](const std::unique_ptr<ShardReactor>& reactor) {
    return reactor->reads.cancel(read);
  });
}

bool ShardReactors::on_read_index_request(model::NodeId from, model::ShardId shard,
                                          base::ByteView body) {
  if (find(shard) != nullptr && changes_promises(body)) {
    stop();
  }
  HostedReplica* const hosted = find(shard);
  if (hosted != nullptr) {
    hosted->call([from, request = std::string(body)](replica::Replica& replica) {
      replica.on_read_index_request(from, request);
    });
  }
  return hosted != nullptr;
}

bool ShardReactors::on_read_index_reply(model::NodeId from, model::ShardId shard,
                                        base::ByteView body) {
  if (HostedReplica* const hosted = find(shard); hosted != nullptr) {
    hosted->call([from, reply = std::string(body)](replica::Replica& replica) {
      replica.on_read_index_reply(from, reply);
    });
    return true;
  }
  const base::Result<replica::ReadIndexReply> decoded = replica::decode_read_index_reply(body);
  if (shard != model::kMetaShard || !decoded.has_value()) {
    return false;
  }
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    if (reactor->peers.has_probed(from, decoded->ticket)) {
      reactor->link.to_replicas.send([&services = reactor->services, from, reply = *decoded] {
        services.on_probe_reply(from, reply);
      });
    }
  }
  return false;
}

std::vector<std::size_t> ShardReactors::replica_counts() const {
  std::vector<std::size_t> counts;
  counts.reserve(reactors_.size());
  for (const std::unique_ptr<ShardReactor>& reactor : reactors_) {
    counts.push_back(reactor->replicas);
  }
  return counts;
}

}  // namespace ostraka::store
