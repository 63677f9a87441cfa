#include "routing/router/callback_client.h"

#include <utility>

namespace ostraka::router {

class CallbackClient::ShardRequest final : public Call,
                                           public std::enable_shared_from_this<ShardRequest> {
 public:
  ShardRequest(CallbackClient& owner, OnResults on_results)
      : owner_(owner), number_(owner.asked_), on_results_(std::move(on_results)) {}
  ShardRequest(const ShardRequest&) = delete;
  ShardRequest& operator=(const ShardRequest&) = delete;
  ~ShardRequest() override { session_.reset(); }

  void submit() { session_->submit(*this); }

  void complete(const base::Result<base::ByteView>& results) override {
    if (weak_from_this().expired()) {
      return;
    }
    owner_.executor_.post([weak = weak_from_this(), kept = results.has_value()
                                                               ? base::Result<std::string>(*results)
                                                               : std::unexpected(results.error())] {
      if (const std::shared_ptr<ShardRequest> self = weak.lock()) {
        self->owner_.questions_.erase(self->number_);
        self->session_.reset();
        self->on_results_(kept);
      }
    });
  }

 private:
  CallbackClient& owner_;
  const std::uint64_t number_;
  OnResults on_results_;
  std::unique_ptr<Session> session_ = owner_.router_.open_session();
};

void CallbackClient::ask(codec::CommandBuilder command, base::Instant deadline,
                         OnResults on_results) {
  const auto question = std::make_shared<ShardRequest>(*this, std::move(on_results));
  questions_.emplace(asked_++, question);
  question->read_only = command.is_read_only();
  question->command = base::Buffer::take(command.take());
  question->deadline = deadline;
  question->submit();
}

}  // namespace ostraka::router
