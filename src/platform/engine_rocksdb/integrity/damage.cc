#include "platform/engine_rocksdb/integrity/damage.h"

namespace ostraka::engine_rocksdb {

void Damage::note(const base::Error& error) {
  if (error.code == base::ErrorCode::corruption) {
    const std::scoped_lock lock(mutex_);
    if (text_.empty()) {
      text_ = error.context;
    }
  }
}

void Damage::clear() {
  const std::scoped_lock lock(mutex_);
  text_.clear();
}

std::string Damage::text() const {
  const std::scoped_lock lock(mutex_);
  return text_;
}

}  // namespace ostraka::engine_rocksdb
