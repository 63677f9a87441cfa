#include "gateway/resp/script/script_cache.h"

#include <utility>

namespace ostraka::gateway::resp {

const std::string* ScriptCache::find(base::ByteView digest) const {
  const auto found = by_digest_.find(digest);
  if (found == by_digest_.end()) {
    return nullptr;
  }
  found->second.is_used = true;
  return &found->second.text;
}

void ScriptCache::put(base::ByteView digest, base::ByteView text) {
  if (by_digest_.contains(digest) || text.size() > bytes_max_) {
    return;
  }
  while (!order_.empty() && bytes_ + text.size() > bytes_max_) {
    const auto oldest = by_digest_.find(order_.front());
    order_.pop_front();
    if (std::exchange(oldest->second.is_used, false)) {
      order_.push_back(oldest->first);
      continue;
    }
    bytes_ -= oldest->second.text.size() + oldest->first.size();
    by_digest_.erase(oldest);
  }
  bytes_ += text.size() + digest.size();
  by_digest_.emplace(digest, Text{.text = std::string(text)});
  order_.emplace_back(digest);
}

void ScriptCache::clear() {
  by_digest_.clear();
  order_.clear();
  bytes_ = 0;
}

}  // namespace ostraka::gateway::resp
