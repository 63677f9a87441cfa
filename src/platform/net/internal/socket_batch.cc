#include "platform/net/internal/socket_batch.h"

#include "base/assert.h"

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace ostraka::net::internal {

base::Result<std::unique_ptr<SocketBatch>> SocketBatch::open() {
  io_uring ring = {};
  const int result = io_uring_queue_init(kCallsMax, &ring, 0);
  if (result < 0) {
    return base::fail(base::ErrorCode::unsupported,
                      std::error_code(-result, std::generic_category()).message());
  }
  if ((ring.features & IORING_FEAT_RW_CUR_POS) == 0) {  // implies IORING_OP_SEND
    io_uring_queue_exit(&ring);
    return base::fail(base::ErrorCode::unsupported, "it needs Linux 5.6");
  }
  return std::unique_ptr<SocketBatch>(new SocketBatch(ring));
}

SocketBatch::~SocketBatch() { io_uring_queue_exit(&ring_); }

io_uring_sqe* SocketBatch::next_entry() {
  OSTRAKA_ASSERT(calls_ < kCallsMax && !refused_, "more calls than fit in a batch");
  io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
  OSTRAKA_ASSERT(entry != nullptr, "the ring has a slot for each call");
  return entry;
}

void SocketBatch::add_receive(int fd, std::span<char> room) {
  io_uring_sqe* const entry = next_entry();
  io_uring_prep_recv(entry, fd, room.data(), room.size(), MSG_DONTWAIT);
  io_uring_sqe_set_data64(entry, calls_++);
}

std::span<iovec> SocketBatch::pieces() {
  // Reserve one iovec for each call that may still be added.
  const std::size_t kept = kCallsMax - calls_ - 1;
  return std::span(pieces_).subspan(pieces_used_, pieces_.size() - pieces_used_ - kept);
}

void SocketBatch::add_send(int fd, std::size_t count) {
  constexpr int kFlags = MSG_DONTWAIT | MSG_NOSIGNAL;
  io_uring_sqe* const entry = next_entry();
  iovec* const first = &pieces_[pieces_used_];
  if (count == 1) {  // send is cheaper than sendmsg
    io_uring_prep_send(entry, fd, first->iov_base, first->iov_len, kFlags);
  } else {
    msghdr& message = messages_[calls_];
    message.msg_iov = first;
    message.msg_iovlen = count;
    io_uring_prep_sendmsg(entry, fd, &message, kFlags);
  }
  io_uring_sqe_set_data64(entry, calls_++);
  pieces_used_ += count;
}

std::span<const int> SocketBatch::run() {
  const std::size_t calls = calls_;
  calls_ = 0;
  pieces_used_ = 0;
  std::fill_n(results_.begin(), calls, -EAGAIN);
  static_cast<void>(io_uring_submit_and_wait(&ring_, static_cast<unsigned>(calls)));
  // The kernel has not seen an entry that it left in the queue (out of memory, or a sandbox). It
  // never will, because nothing more is submitted to this ring.
  const std::size_t left = io_uring_sq_ready(&ring_);
  refused_ = left > 0;
  for (std::size_t ended = 0; ended < calls - left;) {
    io_uring_cqe* entry = nullptr;
    const int result = io_uring_wait_cqe(&ring_, &entry);  // enters the kernel only after a signal
    OSTRAKA_ASSERT(result == 0 || result == -EINTR, "io_uring_wait_cqe failed");
    if (result == 0) {
      results_[io_uring_cqe_get_data64(entry)] = entry->res;
      io_uring_cqe_seen(&ring_, entry);
      ++ended;
    }
  }
  return std::span(results_).first(calls);
}

}  // namespace ostraka::net::internal
