#include "gateway/etcd/watch/reads.h"

#include "base/assert.h"
#include "gateway/etcd/watch/encoding.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::etcd_api::watch {
namespace {

constexpr base::Duration kBackoffMin = base::Duration::milliseconds(10);
constexpr base::Duration kBackoffMax = base::Duration::milliseconds(500);

bool is_temporary(const Outcome& outcome) {
  if (outcome.is_cluster_closed) {
    return false;
  }
  const grpc::Code code = outcome.status.code;
  return outcome.error == etcd::Error::loading || code == grpc::Code::unavailable ||
         code == grpc::Code::resource_exhausted || code == grpc::Code::deadline_exceeded;
}

template <typename Message>
std::expected<Message, grpc::Status> message_in(const Outcome& outcome) {
  if (!outcome.ok()) {
    return std::unexpected(outcome.status);
  }
  base::Result<Message> message = etcd::decode<Message>(outcome.body);
  if (!message.has_value()) {
    return std::unexpected(status_of(message.error(), /*is_write=*/false));
  }
  return *std::move(message);
}

}  // namespace

RetryingRead::RetryingRead(port::Executor& executor, KeyspaceClient& client)
    : executor_(executor), client_(client), retry_(executor.make_timer([this] { send(); })) {}

void RetryingRead::start(etcd::CommandKind kind, etcd::Caller caller, std::string request,
                         KeyspaceClient::OnOutcome on_outcome) {
  OSTRAKA_ASSERT(!is_running() && etcd::is_read(kind), "one read at a time");
  kind_ = kind;
  caller_ = std::move(caller);
  request_ = std::move(request);
  on_outcome_ = std::move(on_outcome);
  backoff_ = kBackoffMin;
  send();
}

void RetryingRead::cancel() {
  attempt_.reset();
  retry_->disarm();
  on_outcome_ = nullptr;
}

void RetryingRead::send() {
  attempt_ = client_.send(
      {.kind = kind_, .caller = caller_, .request = request_},
      [this](const Outcome& outcome) { on_attempt(outcome); }, ReadMode::leader);
}

void RetryingRead::on_attempt(const Outcome& outcome) {
  if (is_temporary(outcome)) {
    retry_->arm(executor_.now() + backoff_);
    backoff_ = std::min(backoff_ * 2, kBackoffMax);
    return;
  }
  request_ = std::string();
  std::exchange(on_outcome_, nullptr)(outcome);
}

std::expected<etcd::StoreStatus, grpc::Status> store_status_in(const Outcome& outcome) {
  return message_in<etcd::StoreStatus>(outcome);
}

void ChangeReader::start(etcd::ChangesRequest request, OnBatch on_batch) {
  request_ = std::move(request);
  on_batch_ = std::move(on_batch);
  step();
}

void ChangeReader::cancel() {
  read_.cancel();
  changes_ = std::vector<Change>();
  on_batch_ = nullptr;
}

// The hub has checked each watcher's permissions, so it reads as an internal caller.
void ChangeReader::step() {
  read_.start(etcd::CommandKind::read_changes, {.is_internal = true}, etcd::encode(request_),
              [this](const Outcome& outcome) { on_step(outcome); });
}

void ChangeReader::on_step(const Outcome& outcome) {
  auto response = message_in<etcd::ChangesResponse>(outcome);
  if (!response.has_value()) {
    finish(std::unexpected(std::move(response).error()));
    return;
  }
  if (response->is_compacted) {
    changes_.clear();  // the start of a revision whose rest is gone
  }
  for (etcd::Event& event : response->events) {
    changes_.push_back(change_of(std::move(event)));
  }
  if (!response->is_compacted && response->next_sequence != 0) {
    request_.revision = response->next_revision;
    request_.sequence = response->next_sequence;
    // Otherwise the last step could go on into the next large revision, and so on without bound.
    request_.last_revision = response->next_revision;
    step();
    return;
  }
  finish(Batch{.changes = std::move(changes_),
               .revision = std::min(response->next_revision - 1, response->header.revision),
               .has_prev_kv = request_.prev_kv,
               .header = response->header,
               .compact_revision = response->compact_revision,
               .is_compacted = response->is_compacted,
               .auth_revision = response->auth_revision});
}

void ChangeReader::finish(Result result) {
  changes_ = std::vector<Change>();
  std::exchange(on_batch_, nullptr)(std::move(result));
}

}  // namespace ostraka::gateway::etcd_api::watch
