// Collects the events for another reactor, and sends them as one message at the end of the turn.
//
// Threads: the sending reactor. The receiver is called on its own reactor.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"
#include "platform/relay/internal/events.h"
#include "port/reactor_group.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::relay::internal {

template <class Event>
class Receiver {
 public:
  Receiver() = default;
  Receiver(const Receiver&) = delete;
  Receiver& operator=(const Receiver&) = delete;
  virtual ~Receiver() = default;
  virtual void on_event(StreamId stream, Event& event, base::ByteView bytes) = 0;
};

template <class Event>
class Outbox {
 public:
  Outbox(port::ReactorGroup& reactors, std::size_t from, std::size_t to)
      : reactors_(reactors), executor_(reactors.executor(from)), from_(from), to_(to) {}
  Outbox(const Outbox&) = delete;
  Outbox& operator=(const Outbox&) = delete;

  // Messages that arrive after the receiver's destruction are dropped.
  void set_receiver(std::weak_ptr<Receiver<Event>> receiver) { receiver_ = std::move(receiver); }
  [[nodiscard]] port::Executor& executor() { return executor_; }

  void add(StreamId stream, Event event) {
    OSTRAKA_ASSERT(reactors_.may_use(from_), "a stream was used from another reactor");
    // Without this, the two reactors would take turns waiting for each other's whole turn. A last
    // reply stays with its Close, so that the socket lingers instead of resetting the connection.
    if ((batch_.entries.size() >= kEntriesPerBatch || batch_.bytes.size() >= kBytesPerBatch) &&
        batch_.entries.back().stream != stream) {
      flush();
    }
    batch_.entries.reserve(kEntriesPerBatch);
    if (!std::exchange(is_flush_posted_, true)) {
      executor_.post_end_of_turn([weak = std::weak_ptr(self_)] {
        if (const auto self = weak.lock()) {
          (*self)->is_flush_posted_ = false;
          (*self)->flush();
        }
      });
    }
    batch_.entries.push_back({.stream = stream, .event = std::move(event)});
  }
  // Adds bytes to the last event.
  void append(base::ByteView bytes) {
    batch_.bytes.append(bytes);
    batch_.entries.back().size += bytes.size();
  }
  // Whether the last event that is still here is a `Kind` of this stream.
  template <class Kind>
  [[nodiscard]] bool ends_with(StreamId stream) const {
    return !batch_.entries.empty() && batch_.entries.back().stream == stream &&
           std::holds_alternative<Kind>(batch_.entries.back().event);
  }

 private:
  static constexpr std::size_t kEntriesPerBatch = 32;
  static constexpr std::size_t kBytesPerBatch = 32U << 10;

  struct Entry {
    StreamId stream;
    std::size_t size = 0;  // of its bytes
    Event event;
  };
  struct Batch {
    std::vector<Entry> entries;
    std::string bytes;  // of all entries, in order
  };

  static void deliver(Batch& batch, Receiver<Event>& receiver) {
    base::ByteView rest = batch.bytes;
    for (Entry& entry : batch.entries) {
      receiver.on_event(entry.stream, entry.event, rest.substr(0, entry.size));
      rest.remove_prefix(entry.size);
    }
  }

  void flush() {
    if (batch_.entries.empty()) {
      return;
    }
    reactors_.send(to_, [batch = std::exchange(batch_, {}), weak = receiver_]() mutable {
      if (const auto receiver = weak.lock()) {
        deliver(batch, *receiver);
      }
    });
  }

  port::ReactorGroup& reactors_;
  port::Executor& executor_;
  std::size_t from_;
  std::size_t to_;
  std::weak_ptr<Receiver<Event>> receiver_;
  Batch batch_;
  bool is_flush_posted_ = false;
  // Posted closures hold a weak reference, and do nothing after this object is destroyed.
  std::shared_ptr<Outbox*> self_ = std::make_shared<Outbox*>(this);
};

}  // namespace ostraka::relay::internal
