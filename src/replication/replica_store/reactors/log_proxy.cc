#include "replication/replica_store/reactors/log_proxy.h"

#include "base/assert.h"
#include "replication/replica_store/reactors/hosted_replica.h"

#include <utility>

namespace ostraka::store {

port::LogStore& LogProxy::stopped_log() const {
  OSTRAKA_ASSERT(link_.node.reactors.may_use(port::kMainReactor), "the main reactor has the log");
  return log_;
}

void LogProxy::attach(model::ShardId shard, port::DurableListener& listener) {
  link_.node.find(shard)->attach_to_log(listener);
}

void LogProxy::append(model::ShardId shard, std::uint64_t cookie, port::LogWrite write) {
  link_.to_store.send([this, shard, cookie, write = std::move(write)]() mutable {
    log_.append(shard, cookie, std::move(write));
  });
}

void LogProxy::read(model::ShardId shard, model::LogIndex first, model::LogIndex end,
                    std::size_t max_bytes, OnRead on_read) {
  using Entries = base::Result<std::vector<port::LogEntry>>;
  OnRead send_back = guard_.wrap([this, done = std::move(on_read)](Entries entries) mutable {
    link_.to_replicas.send([done = std::move(done), entries = std::move(entries)]() mutable {
      done(std::move(entries));
    });
  });
  link_.to_store.send([=, this, done = std::move(send_back)]() mutable {
    log_.read(shard, first, end, max_bytes, std::move(done));
  });
}

void LogProxy::compact(model::ShardId shard, model::LogIndex index, model::Term term) {
  link_.to_store.send([=, this] { log_.compact(shard, index, term); });
}

void LogProxy::reset(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                     model::Term term, const protocol::HardState& hard_state) {
  link_.to_store.send([=, this] { log_.reset(shard, cookie, index, term, hard_state); });
}

void LogProxy::start_after(model::ShardId shard, std::uint64_t cookie, model::LogIndex index,
                           model::Term term) {
  link_.to_store.send([=, this] { log_.start_after(shard, cookie, index, term); });
}

}  // namespace ostraka::store
