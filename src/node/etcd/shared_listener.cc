#include "node/etcd/shared_listener.h"

#include "base/assert.h"

#include <utility>

namespace ostraka::node {

class SharedListener::Turn final : public port::Listener {
 public:
  explicit Turn(SharedListener& owner) : owner_(owner) {}
  ~Turn() override { owner_.on_accept_ = nullptr; }

  [[nodiscard]] std::string address() const override { return owner_.address_; }

 private:
  SharedListener& owner_;
};

base::Status SharedListener::bind(const std::string& address) {
  OSTRAKA_ASSIGN(bound_, network_.listen(address, [this](std::unique_ptr<port::Stream> stream) {
    if (on_accept_) {
      on_accept_(std::move(stream));
    }
  }));
  address_ = bound_->address();
  return {};
}

base::Result<std::unique_ptr<port::Listener>> SharedListener::listen(const std::string& /*address*/,
                                                                     OnAccept on_accept) {
  OSTRAKA_ASSERT(!on_accept_, "one server listens at a time");
  on_accept_ = std::move(on_accept);
  return std::make_unique<Turn>(*this);
}

void SharedListener::connect(const std::string& address, base::Instant deadline,
                             OnConnect on_connect) {
  network_.connect(address, deadline, std::move(on_connect));
}

}  // namespace ostraka::node
