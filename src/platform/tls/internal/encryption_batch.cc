#include "platform/tls/internal/encryption_batch.h"

#include "platform/tls/internal/connection.h"

#include <algorithm>
#include <utility>

namespace ostraka::tls::internal {

void EncryptionBatch::encrypt_at_end(Connection& connection) {
  if (writers_.empty()) {
    executor_.post_end_of_turn([weak = std::weak_ptr(self_)] {
      if (const auto self = weak.lock()) {
        (*self)->encrypt_all();
      }
    });
  }
  writers_.push_back(&connection);
}

void EncryptionBatch::cancel(Connection& connection) {
  std::ranges::replace(writers_, &connection, static_cast<Connection*>(nullptr));
}

void EncryptionBatch::encrypt_all() {
  // Iterate by index: a connection that fails may cancel other connections or make them write.
  for (std::size_t i = 0; i < writers_.size(); ++i) {
    if (Connection* const writer = std::exchange(writers_[i], nullptr); writer != nullptr) {
      writer->encrypt();
    }
  }
  writers_.clear();
}

}  // namespace ostraka::tls::internal
