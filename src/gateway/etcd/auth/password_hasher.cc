#include "gateway/etcd/auth/password_hasher.h"

#include "base/assert.h"

#include <deque>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

// A lane of its own, so that logins delay neither disk work nor TLS handshakes. All keyspaces share
// it, which bounds the node's CPU and memory for passwords.
constexpr unsigned kPasswordLane = 59;

struct PasswordWork {
  // The pool thread uses these while the request runs.
  std::string password;
  std::string salt;
  std::uint8_t cost = 0;
  base::Result<std::string> hash = {};

  PasswordHasher::OnHash on_hash;  // only on the reactor; empty after a cancellation
};

class HashHandle final : public PendingOperation {
 public:
  explicit HashHandle(std::shared_ptr<PasswordWork> request) : request_(std::move(request)) {}
  ~HashHandle() override { request_->on_hash = nullptr; }

 private:
  std::shared_ptr<PasswordWork> request_;
};

}  // namespace

class PasswordHasher::Queue : public std::enable_shared_from_this<Queue> {
 public:
  Queue(port::Executor& executor, const port::Secrets& secrets)
      : executor_(executor), secrets_(secrets) {}

  bool add(std::shared_ptr<PasswordWork> request) {
    drop_cancelled();
    if (waiting_.size() >= kWaitingHashesMax) {
      return false;
    }
    waiting_.push_back(std::move(request));
    start_next();
    return true;
  }

 private:
  void drop_cancelled() {
    std::erase_if(waiting_, [](const auto& request) { return !request->on_hash; });
  }

  void start_next() {
    if (is_running_ || waiting_.empty()) {
      return;
    }
    is_running_ = true;
    std::shared_ptr<PasswordWork> request = std::move(waiting_.front());
    waiting_.pop_front();
    port::Closure job = [&secrets = secrets_, &work = *request] {
      work.hash = secrets.hash_password(work.password, work.salt, work.cost);
    };
    executor_.run_blocking(kPasswordLane, std::move(job),
                           [weak = weak_from_this(), done = std::move(request)] {
                             if (const std::shared_ptr<Queue> queue = weak.lock()) {
                               queue->finish(*done);
                             }
                           });
  }

  void finish(PasswordWork& request) {
    is_running_ = false;
    drop_cancelled();
    start_next();
    if (OnHash on_hash = std::exchange(request.on_hash, nullptr)) {
      on_hash(request.hash);
    }
  }

  port::Executor& executor_;
  const port::Secrets& secrets_;
  std::deque<std::shared_ptr<PasswordWork>> waiting_;
  bool is_running_ = false;
};

PasswordHasher::PasswordHasher(port::Executor& executor, const port::Secrets& secrets)
    : queue_(std::make_shared<Queue>(executor, secrets)) {}

Pending PasswordHasher::hash(base::ByteView password, base::ByteView salt, std::uint8_t cost,
                             OnHash on_hash) {
  OSTRAKA_ASSERT(password.size() <= kPasswordBytesMax, "the queue is bounded in bytes");
  auto request = std::make_shared<PasswordWork>(PasswordWork{.password = std::string(password),
                                                             .salt = std::string(salt),
                                                             .cost = cost,
                                                             .on_hash = std::move(on_hash)});
  return queue_->add(request) ? std::make_unique<HashHandle>(request) : nullptr;
}

}  // namespace ostraka::gateway::etcd_api
