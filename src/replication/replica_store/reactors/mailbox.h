// An ordered queue of calls from one reactor to another. The calls of a turn travel in one message.
//
// While the other reactors are stopped, the main reactor can *bypass* the queue: the calls in
// transit run at once, and so does every further call.
//
// Threads: the sending reactor; calls run on the receiving reactor. No lock is taken.
// Destroy it while the other reactors are stopped. That drops the calls in transit.
#pragma once

#include "base/bytes.h"
#include "port/reactor_group.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::store {

// Keeps data that different threads write in different cache lines.
inline constexpr std::size_t kCacheLineBytes = 64;

// Every call gets the `Context`, so that frequent calls fit in a closure without an allocation.
template <typename Context>
class Mailbox {
 public:
  using Call = std::move_only_function<void(Context&, base::Buffer bytes)>;

  Mailbox(port::ReactorGroup& reactors, std::size_t from, std::size_t to, Context& context)
      : reactors_(reactors), executor_(reactors.executor(from)), to_(to), context_(context) {}
  ~Mailbox() {
    for (const Sent& sent : sent_) {
      if (const std::shared_ptr<Batch> batch = sent.batch.lock()) {
        batch->entries.clear();
      }
    }
  }
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // `call` receives a copy of `bytes`.
  void send(base::ByteView bytes, Call call) {
    if (is_bypassed_) {
      call(context_, base::Buffer::copy(bytes));
      return;
    }
    entries_.push_back({.call = std::move(call), .size = bytes.size()});
    bytes_.append(bytes);
    if (entries_.size() >= kCallsPerMessage || bytes_.size() >= kBytesPerMessage) {
      flush();
    } else if (!std::exchange(is_flush_posted_, true)) {
      executor_.post_end_of_turn([weak = std::weak_ptr(self_)] {
        if (const auto self = weak.lock()) {
          (*self)->is_flush_posted_ = false;
          (*self)->flush();
        }
      });
    }
  }
  template <typename Function>
  void send(Function function) {
    send({}, [run = std::move(function)](Context&, const base::Buffer&) mutable { run(); });
  }

  // Whether more than `limit` bytes have been sent and not yet received.
  [[nodiscard]] bool holds_more_than(std::size_t limit) {
    if (sent_bytes_ > limit) {
      forget_received();
    }
    return sent_bytes_ > limit;
  }

  void begin_bypass() {
    // A call may send further calls.
    while (!sent_.empty() || !entries_.empty()) {
      const std::shared_ptr<Batch> batch = sent_.empty() ? take_batch() : pop_sent();
      if (batch != nullptr) {
        deliver(*batch, context_);
      }
    }
    is_bypassed_ = true;
  }
  void end_bypass() { is_bypassed_ = false; }

 private:
  // A full message leaves before the end of the turn, so that both reactors work at the same time.
  static constexpr std::size_t kCallsPerMessage = 128;
  static constexpr std::size_t kBytesPerMessage = 64U << 10;

  struct Entry {
    Call call;
    std::size_t size = 0;  // of its bytes
  };
  // Belongs to the receiver once it is sent.
  struct Batch {
    std::vector<Entry> entries;
    base::Buffer bytes;  // of all entries, in order
    std::size_t next = 0;
    std::size_t offset = 0;
  };
  struct Sent {
    std::weak_ptr<Batch> batch;  // expires when its message has been handled
    std::size_t bytes = 0;
  };

  // Continues where an earlier delivery has stopped, also one that is further up the stack.
  static void deliver(Batch& batch, Context& context) {
    while (batch.next < batch.entries.size()) {
      Entry entry = std::move(batch.entries[batch.next++]);
      const std::size_t offset = std::exchange(batch.offset, batch.offset + entry.size);
      entry.call(context, entry.size == 0 ? base::Buffer() : batch.bytes.slice(offset, entry.size));
    }
  }

  [[nodiscard]] std::shared_ptr<Batch> take_batch() {
    auto batch = std::make_shared<Batch>();
    batch->entries = std::exchange(entries_, {});
    entries_.reserve(batch->entries.size());
    if (!bytes_.empty()) {
      batch->bytes = base::Buffer::take(std::exchange(bytes_, {}));
      bytes_.reserve(std::min(batch->bytes.size(), kBytesPerMessage));
    }
    return batch;
  }

  void flush() {
    if (entries_.empty()) {
      return;
    }
    forget_received();
    std::shared_ptr<Batch> batch = take_batch();
    sent_.push_back({.batch = batch, .bytes = batch->bytes.size()});
    sent_bytes_ += sent_.back().bytes;
    reactors_.send(to_,
                   [batch = std::move(batch), context = &context_] { deliver(*batch, *context); });
  }

  // Null if the oldest batch has been received.
  [[nodiscard]] std::shared_ptr<Batch> pop_sent() {
    std::shared_ptr<Batch> batch = sent_.front().batch.lock();
    sent_bytes_ -= sent_.front().bytes;
    sent_.pop_front();
    return batch;
  }

  void forget_received() {
    for (; !sent_.empty() && sent_.front().batch.expired(); sent_.pop_front()) {
      sent_bytes_ -= sent_.front().bytes;
    }
  }

  alignas(kCacheLineBytes) port::ReactorGroup& reactors_;
  port::Executor& executor_;
  std::size_t to_;
  Context& context_;
  std::vector<Entry> entries_;
  std::string bytes_;
  std::deque<Sent> sent_;  // oldest first
  std::size_t sent_bytes_ = 0;
  bool is_flush_posted_ = false;
  bool is_bypassed_ = false;
  // Posted closures hold a weak reference, and do nothing after this object is destroyed.
  std::shared_ptr<Mailbox*> self_ = std::make_shared<Mailbox*>(this);
};

}  // namespace ostraka::store
