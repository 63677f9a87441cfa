#include "gateway/etcd/auth/password_hasher.h"

#include "base/assert.h"
#include "port/task/wait.h"

#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

// A lane of its own, so that logins delay neither disk work nor TLS handshakes. All keyspaces share
// it, which bounds the node's CPU and memory for passwords.
constexpr unsigned kPasswordLane = 59;

}  // namespace

struct PasswordHasher::Request {
  std::string password;
  std::string salt;
  std::uint8_t cost = 0;
  OnHash on_hash;  // empty after a cancellation
};

class PasswordHasher::Handle final : public PendingOperation {
 public:
  explicit Handle(std::shared_ptr<Request> request) : request_(std::move(request)) {}
  ~Handle() override { request_->on_hash = nullptr; }

 private:
  std::shared_ptr<Request> request_;
};

Pending PasswordHasher::hash(base::ByteView password, base::ByteView salt, std::uint8_t cost,
                             OnHash on_hash) {
  OSTRAKA_ASSERT(password.size() <= kPasswordBytesMax, "the queue is bounded in bytes");
  std::erase_if(waiting_, [](const auto& each) { return !each->on_hash; });
  if (waiting_.size() >= kWaitingHashesMax) {
    return nullptr;
  }
  const auto request = std::make_shared<Request>(Request{.password = std::string(password),
                                                         .salt = std::string(salt),
                                                         .cost = cost,
                                                         .on_hash = std::move(on_hash)});
  waiting_.push_back(request);
  if (worker_.empty()) {
    worker_.spawn(hash_waiting());
  }
  return std::make_unique<Handle>(request);
}

// The hasher owns this task. If each call awaited its own hash, a cancelled call would let the next
// one in while its job still occupies the lane, whose queue has no bound.
port::Task<> PasswordHasher::hash_waiting() {
  while (!waiting_.empty()) {
    const std::shared_ptr<Request> request = std::move(waiting_.front());
    waiting_.pop_front();
    if (!request->on_hash) {
      continue;
    }
    auto job = [&secrets = secrets_, password = std::move(request->password),
                salt = std::move(request->salt),
                cost = request->cost] { return secrets.hash_password(password, salt, cost); };
    const base::Result<std::string> result =
        co_await port::run_blocking(kPasswordLane, std::move(job));
    if (OnHash on_hash = std::exchange(request->on_hash, nullptr)) {
      on_hash(result);
    }
  }
}

}  // namespace ostraka::gateway::etcd_api
