#include "platform/net/internal/file_ring.h"

#include "base/assert.h"

#include <sys/epoll.h>

#include <algorithm>
#include <cerrno>
#include <span>
#include <system_error>
#include <utility>

namespace ostraka::net::internal {
namespace {

constexpr std::size_t kWaitingReadsMax = 1024;
// A callback may execute a command, and the reactor's other work must not wait for all of them.
constexpr std::size_t kReadsPerTurnMax = 32;

}  // namespace

base::Result<std::unique_ptr<FileRing>> FileRing::open(Poller& poller) {
  io_uring ring = {};
  // No IORING_SETUP_DEFER_TASKRUN: with it, a completion would not wake epoll_wait.
  const int result = io_uring_queue_init(kLanesMax, &ring, 0);
  if (result < 0) {
    return base::fail(base::ErrorCode::unsupported,
                      std::error_code(-result, std::generic_category()).message());
  }
  if ((ring.features & IORING_FEAT_RW_CUR_POS) == 0) {  // implies IORING_OP_WRITE
    io_uring_queue_exit(&ring);
    return base::fail(base::ErrorCode::unsupported, "it needs Linux 5.6");
  }
  return std::unique_ptr<FileRing>(new FileRing(poller, ring));
}

FileRing::FileRing(Poller& poller, const io_uring& ring) : poller_(poller), ring_(ring) {
  poller_.add(ring_.ring_fd, EPOLLIN, *this);
  for (unsigned slot = kSlots; slot > 0; --slot) {
    free_slots_.push_back(slot - 1);
  }
}

FileRing::~FileRing() {
  while (in_flight_ > 0) {
    io_uring_cqe* entry = nullptr;
    const int result = io_uring_wait_cqe(&ring_, &entry);
    OSTRAKA_ASSERT(result == 0 || result == -EINTR, "io_uring_wait_cqe failed");
    if (result == 0) {
      static_cast<void>(take_ended());
    }
  }
  poller_.remove(ring_.ring_fd, *this);
  io_uring_queue_exit(&ring_);
}

bool FileRing::submit(unsigned lane, port::DurableWrite& write, port::Closure& done) {
  OSTRAKA_ASSERT(lane < kLanesMax, "lanes are small numbers");
  OSTRAKA_ASSERT(!is_busy(lane), "one write per lane at a time");
  if (refused_) {
    return false;
  }
  std::optional<port::DirectWrite> direct = write.file->prepare_direct(write.offset, write.pieces);
  if (!direct.has_value()) {
    return false;
  }
  io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
  OSTRAKA_ASSERT(entry != nullptr, "the ring has a slot for each lane");
  io_uring_prep_write(entry, direct->descriptor, direct->buffer.get(),
                      static_cast<unsigned>(direct->bytes), direct->offset);
  io_uring_sqe_set_data64(entry, lane);
  static_cast<void>(io_uring_submit(&ring_));
  // The kernel has not seen an entry that it left in the queue (out of memory, or a sandbox). It
  // never will, because nothing more is submitted to this ring.
  if (io_uring_sq_ready(&ring_) > 0) {
    refused_ = true;
    return false;
  }
  flights_[lane].emplace(&write, std::move(*direct), std::move(done));
  ++in_flight_;
  return true;
}

std::optional<FileRing::Ended> FileRing::take_ended() {
  io_uring_cqe* entry = nullptr;
  const int result = io_uring_peek_cqe(&ring_, &entry);
  OSTRAKA_ASSERT(result == 0, "asked for the result of an unfinished call");
  const auto lane = static_cast<unsigned>(io_uring_cqe_get_data64(entry));
  const std::int64_t bytes = entry->res;
  io_uring_cqe_seen(&ring_, entry);
  --in_flight_;
  if (lane >= kLanesMax) {  // the slots are numbered after the lanes
    const unsigned slot = lane - kLanesMax;
    slots_.at(slot).bytes_read = static_cast<std::size_t>(std::max<std::int64_t>(bytes, 0));
    ended_reads_.push_back(slot);
    return std::nullopt;
  }
  OSTRAKA_ASSERT(is_busy(lane), "only writes in flight complete");
  Flight flight = std::move(*flights_[lane]);
  flights_[lane].reset();
  std::optional<base::Status> status = flight.write->file->outcome_of(flight.direct, bytes);
  Ended ended{.lane = lane,
              .write = flight.write,
              .has_status = status.has_value(),
              .done = std::move(flight.done)};
  if (status.has_value()) {
    flight.write->status = std::move(*status);
  }
  return ended;
}

// Before Linux 5.9, reads through the page cache occupy the kernel's few worker threads, which the
// log's writes need too. The feature flag is the first that implies that version.
bool FileRing::can_read() const {
  return !refused_ && (ring_.features & IORING_FEAT_POLL_32BITS) != 0 &&
         waiting_reads_.size() < kWaitingReadsMax;
}

void FileRing::add_read(Read read) {
  OSTRAKA_ASSERT(can_read() && read.size <= port::FileReader::kBytesMax, "reads are bounded");
  waiting_reads_.push_back(std::move(read));
}

std::size_t FileRing::submit_reads() {
  if (waiting_reads_.empty() || free_slots_.empty()) {
    return 0;
  }
  std::array<unsigned, kSlots> started = {};
  std::size_t count = 0;
  for (; !waiting_reads_.empty() && !free_slots_.empty(); waiting_reads_.pop_front()) {
    Read& read = waiting_reads_.front();
    const unsigned number = started[count++] = free_slots_.back();
    free_slots_.pop_back();
    Slot& slot = slots_[number];
    slot.done = std::move(read.done);
    slot.bytes_read = 0;
    if (slot.buffer == nullptr) {
      slot.buffer = std::make_unique_for_overwrite<Buffer>();
    }
    if (!refused_) {
      io_uring_sqe* const entry = io_uring_get_sqe(&ring_);
      OSTRAKA_ASSERT(entry != nullptr, "the ring has an entry for each slot");
      io_uring_prep_read(entry, read.descriptor, slot.buffer->bytes.data(),
                         static_cast<unsigned>(read.size), read.offset);
      io_uring_sqe_set_data64(entry, kLanesMax + number);
    }
  }
  std::size_t taken = 0;
  if (!refused_) {
    static_cast<void>(io_uring_submit(&ring_));
    taken = count - io_uring_sq_ready(&ring_);
    refused_ = taken < count;  // as in submit()
  }
  in_flight_ += taken;
  for (const unsigned number : std::span(started).subspan(taken, count - taken)) {
    ended_reads_.push_back(number);
  }
  return taken;
}

void FileRing::finish_reads() {
  for (std::size_t left = std::min(ended_reads_.size(), kReadsPerTurnMax); left > 0; --left) {
    const unsigned number = ended_reads_.front();
    ended_reads_.pop_front();
    Slot& slot = slots_[number];
    std::exchange(slot.done, nullptr)({slot.buffer->bytes.data(), slot.bytes_read});
    free_slots_.push_back(number);
  }
}

}  // namespace ostraka::net::internal
