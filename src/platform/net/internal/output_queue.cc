#include "platform/net/internal/output_queue.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

namespace ostraka::net::internal {
namespace {

constexpr std::size_t kIovMax = 128;
// Up to this size, copying is cheaper than another iovec and a reference count.
constexpr std::size_t kCopyMax = 512;
constexpr std::size_t kArenaKept = 256U << 10;

}  // namespace

void OutputQueue::append(base::ByteView bytes) {
  if (bytes.empty()) {
    return;
  }
  arena_.append(bytes);
  bytes_ += bytes.size();
  if (first_segment_ < segments_.size() && segments_.back().copied != 0) {
    segments_.back().copied += bytes.size();
  } else {
    segments_.push_back(Segment{.buffer = {}, .copied = bytes.size()});
  }
}

void OutputQueue::append(base::Buffer buffer) {
  if (buffer.size() <= kCopyMax) {
    append(buffer.view());
    return;
  }
  bytes_ += buffer.size();
  segments_.push_back(Segment{.buffer = std::move(buffer), .copied = 0});
}

void OutputQueue::clear() {
  segments_.clear();
  first_segment_ = 0;
  segment_sent_ = 0;
  arena_sent_ = 0;
  bytes_ = 0;
  arena_.clear();
  if (arena_.capacity() > kArenaKept) {
    arena_ = std::string();
  }
}

std::size_t OutputQueue::gather(std::span<iovec> room) const {
  std::size_t count = 0;
  std::size_t arena_at = arena_sent_;
  for (std::size_t i = first_segment_; i < segments_.size() && count < room.size(); ++i) {
    const Segment& piece = segments_[i];
    const std::size_t skip = i == first_segment_ ? segment_sent_ : 0;
    const std::size_t left = piece.size() - skip;
    const char* data = nullptr;
    if (piece.copied != 0) {
      data = arena_.data() + arena_at;
      arena_at += left;
    } else {
      data = piece.buffer.view().data() + skip;
    }
    // sendmsg only reads the data, but iovec has no const form.
    room[count++] = iovec{.iov_base = const_cast<char*>(data), .iov_len = left};
  }
  return count;
}

int OutputQueue::send(int fd) {
  std::array<iovec, kIovMax> pieces = {};
  msghdr message = {};
  message.msg_iov = pieces.data();
  message.msg_iovlen = gather(pieces);
  ssize_t sent = 0;
  do {
    sent = ::sendmsg(fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
  } while (sent < 0 && errno == EINTR);
  if (sent < 0) {
    return errno == EAGAIN ? 0 : errno;
  }
  consume(static_cast<std::size_t>(sent));
  return 0;
}

void OutputQueue::consume(std::size_t count) {
  bytes_ -= count;
  if (bytes_ == 0) {
    clear();
    return;
  }
  while (count > 0) {
    const Segment& piece = segments_[first_segment_];
    const std::size_t taken = std::min(count, piece.size() - segment_sent_);
    arena_sent_ += piece.copied != 0 ? taken : 0;
    segment_sent_ += taken;
    count -= taken;
    if (segment_sent_ == piece.size()) {
      pop_segment();
    }
  }
  // With a persistently slow reader the queue never empties, so reclaim the sent prefix.
  if (arena_sent_ > kArenaKept && arena_sent_ > arena_.size() / 2) {
    arena_.erase(0, arena_sent_);
    arena_sent_ = 0;
  }
  if (first_segment_ > 64 && first_segment_ > segments_.size() / 2) {
    segments_.erase(segments_.begin(),
                    segments_.begin() + static_cast<std::ptrdiff_t>(first_segment_));
    first_segment_ = 0;
  }
}

void OutputQueue::pop_segment() {
  segments_[first_segment_].buffer = {};
  ++first_segment_;
  segment_sent_ = 0;
}

}  // namespace ostraka::net::internal
