#include "cluster/router_calls.h"

#include <iterator>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr base::Duration kCallLimit = base::Duration::seconds(5);

}  // namespace

struct RouterCalls::Asked final : router::Call {
  void complete(const base::Result<base::ByteView>& results) override {
    if (owner->alive_ == nullptr) {
      return;
    }
    base::Result<std::string> answer = results.has_value() ? base::Result<std::string>(*results)
                                                           : std::unexpected(results.error());
    owner->executor_.post(
        [this, alive = std::weak_ptr<bool>(owner->alive_), kept = std::move(answer)] {
          if (!alive.expired()) {
            OnAnswer then = std::move(on_answer);
            owner->asked_.erase(place);
            then(kept);
          }
        });
  }

  RouterCalls* owner = nullptr;
  std::list<Asked>::iterator place;
  OnAnswer on_answer;
  std::unique_ptr<router::Session> session;
};

RouterCalls::RouterCalls(port::Executor& executor, router::Router& router)
    : executor_(executor), router_(router) {}

RouterCalls::~RouterCalls() {
  alive_.reset();
  for (Asked& asked : asked_) {
    asked.session.reset();
  }
}

void RouterCalls::read(std::string command, OnAnswer on_answer) {
  ask(std::move(command), /*read_only=*/true, std::move(on_answer));
}

void RouterCalls::write(std::string command, OnAnswer on_answer) {
  ask(std::move(command), /*read_only=*/false, std::move(on_answer));
}

void RouterCalls::ask(std::string command, bool read_only, OnAnswer on_answer) {
  Asked& asked = asked_.emplace_back();
  asked.owner = this;
  asked.place = std::prev(asked_.end());
  asked.on_answer = std::move(on_answer);
  asked.command = base::Buffer::take(std::move(command));
  asked.read_only = read_only;
  asked.deadline = executor_.now() + kCallLimit;
  asked.session = router_.open_session();
  asked.session->submit(asked);
}

}  // namespace ostraka::cluster
