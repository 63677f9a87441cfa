#include "gateway/etcd/watch/feed.h"

#include "base/assert.h"
#include "routing/router/blocking/revision_wait.h"

#include <string>
#include <utility>

namespace ostraka::gateway::etcd_api::watch {
namespace {

// The longest sleep. It matters only if a wakeup is lost, as when the leader's check fails.
constexpr base::Duration kSafetyInterval = base::Duration::seconds(10);

}  // namespace

Feed::Feed(port::Executor& executor, router::Router& router, KeyspaceClient& client,
           model::KeyspaceId keyspace, OnBatch on_batch)
    : executor_(executor),
      router_(router),
      keyspace_(keyspace),
      on_batch_(std::move(on_batch)),
      reader_(executor, client),
      safety_(executor.make_timer([this] { read(); })) {}

void Feed::start(std::int64_t revision) {
  OSTRAKA_ASSERT(!is_running_, "the feed starts once");
  is_running_ = true;
  revision_ = revision;
  if (revision == 0) {
    read();
  } else {
    sleep();
  }
}

void Feed::stop() {
  if (std::exchange(is_running_, false)) {
    router_.leave(*this);
    safety_->disarm();
    reader_.cancel();
    revision_ = 0;
  }
}

void Feed::read() {
  router_.leave(*this);
  safety_->disarm();
  const std::string all_keys(1, '\0');
  reader_.start({.key = all_keys,
                 .range_end = all_keys,
                 .revision = revision_ == 0 ? 0 : revision_ + 1,
                 .prev_kv = wants_prev_kv_},
                [this](ChangeReader::Result batch) { on_read(std::move(batch)); });
}

void Feed::on_read(ChangeReader::Result batch) {
  if (!batch.has_value()) {
    stop();
    on_batch_(std::move(batch));
    return;
  }
  if (batch->is_compacted) {
    batch->revision = batch->compact_revision - 1;
  }
  // A keyspace that has lost revisions jumps above them. If a read sees it before the jump, going
  // back would hand out those revisions twice.
  if (batch->revision < revision_) {
    sleep();
    return;
  }
  revision_ = batch->revision;
  if (revision_ < batch->header.revision) {
    read();
  } else {
    sleep();
  }
  on_batch_(std::move(batch));
}

void Feed::sleep() {
  wait_request = router::revision_wait(keyspace_, revision_);
  router_.wait(*this);
  safety_->arm(executor_.now() + kSafetyInterval);
}

}  // namespace ostraka::gateway::etcd_api::watch
