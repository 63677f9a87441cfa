#include "storage/kv/apply/unwritten_replies.h"

#include "storage/kv/state/stored_keys.h"

#include <utility>

namespace ostraka::kv {
namespace {

// The capacity that one session retains between writes. A single reply can be megabytes.
constexpr std::size_t kReplyBytesKept = std::size_t{16} << 10;

}  // namespace

void UnwrittenReplies::add(model::SessionId session, std::uint64_t first, base::ByteView record,
                           std::uint64_t floor) {
  SessionReplies& own = sessions_[session];
  own.records.push_back({.first = first, .bytes = record.size()});
  own.arena.append(record);
  bytes_ += record.size();
  // The newest record stays, because it holds the session's head.
  while (own.dead + 1 < own.records.size() && own.records[own.dead + 1].first <= floor + 1) {
    own.dead_bytes += own.records[own.dead++].bytes;
  }
  if (own.dead_bytes > own.arena.size() / 2) {  // amortized: each byte moves once
    own.records.erase(own.records.begin(),
                      own.records.begin() + static_cast<std::ptrdiff_t>(own.dead));
    own.arena.erase(0, own.dead_bytes);
    bytes_ -= own.dead_bytes;
    own.dead = 0;
    own.dead_bytes = 0;
  }
}

void UnwrittenReplies::remove(model::SessionId session, std::uint64_t from, std::uint64_t upto) {
  SessionReplies& own = sessions_[session];
  own.removed_from = own.removed_from == 0 ? from : own.removed_from;
  own.removed_upto = upto;
}

void UnwrittenReplies::drop(model::SessionId session) {
  if (const auto own = sessions_.find(session); own != sessions_.end()) {
    bytes_ -= own->second.arena.size();
    sessions_.erase(own);
  }
}

void UnwrittenReplies::emit(port::WriteBatch& batch) {
  // Active sessions keep their buffers for reuse.
  std::erase_if(sessions_, [](const auto& each) { return each.second.records.empty(); });
  for (auto& [session, own] : sessions_) {
    if (own.removed_from != 0) {
      session_key(key_, shard_, session, std::exchange(own.removed_from, 0));
      session_key(upper_, shard_, session, own.removed_upto);
      batch.remove_range(port::Family::session, key_, upper_);
    }
    base::ByteView rest = base::ByteView(own.arena).substr(own.dead_bytes);
    for (std::size_t i = own.dead; i < own.records.size(); ++i) {
      session_key(key_, shard_, session, own.records[i].first);
      batch.put(port::Family::session, key_, rest.substr(0, own.records[i].bytes));
      rest.remove_prefix(own.records[i].bytes);
    }
    own.records.clear();
    own.arena.clear();
    if (own.arena.capacity() > kReplyBytesKept) {
      own.arena.shrink_to_fit();
    }
    own.dead = 0;
    own.dead_bytes = 0;
  }
  bytes_ = 0;
}

void UnwrittenReplies::clear() {
  sessions_.clear();
  bytes_ = 0;
}

}  // namespace ostraka::kv
