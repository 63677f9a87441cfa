// Numbers the pub/sub messages that a node sends to the other nodes, so that each receiver either
// gets all of them in order or knows that it has not. Format: docs/formats/publication.md.
//
// Each process of a node has one series of batches. It keeps the recent batches, and repeats them
// for a receiver that has seen a gap. A receiver with subscribers polls every silent sender.
//
// Invariant: a receiver reports a loss before it delivers a batch that follows a missing one.
//
// Failures:
// - A connection breaks or its queue is full: the batches are repeated, if the sender has them.
// - A sender is silent for several seconds, dies or restarts: its last batches may be lost, unless
//   it has announced the end of its series. The report is repeated while the sender stays
//   unreachable.
//
// Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/ids.h"
#include "port/executor.h"
#include "replication/peer/transport.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace ostraka::node {

// The first byte of a `published` frame. Lower values begin an unnumbered frame. Never reuse one.
enum class SeriesFrame : std::uint8_t {
  messages = 4,
  missed_events = 5,  // a batch that names a database
  position = 6,
  end = 7,  // a position after which the sender plans to send nothing
  poll = 8,
  repeat = 9,
};

class SeriesSender {
 public:
  // How long batches are kept for a receiver that is away.
  static constexpr base::Duration kKeptFor = base::Duration::seconds(30);

  // `series` is not 0, and differs from that of earlier starts.
  SeriesSender(port::Executor& executor, peer::Transport& transport, std::uint64_t series)
      : executor_(executor), transport_(transport), series_(series) {}

  // Nothing is sent before this call, because older releases do not know the frames.
  void enable() { is_enabled_ = true; }
  [[nodiscard]] bool is_enabled() const { return is_enabled_; }

  void add(SeriesFrame kind, std::string payload);
  // Counts a batch that no node wants.
  void skip();
  // The peer gets the batches from now on, or no longer.
  void open(model::NodeId peer);
  void close(model::NodeId peer) { cursors_.erase(peer); }
  // The node is stopping. Later batches are still sent.
  void announce_end(const std::set<model::NodeId>& peers);
  void on_request(model::NodeId from, SeriesFrame kind, base::Reader& in);
  // Twice a second.
  void tick();

 private:
  struct Batch {
    SeriesFrame kind;
    std::string payload;
    base::Instant previous_at;  // when the batch before it was added
  };

  [[nodiscard]] std::uint64_t next() const { return oldest_ + kept_.size(); }
  void send_batches(model::NodeId peer, std::uint64_t& cursor);
  void send_position(model::NodeId peer);
  [[nodiscard]] bool send(model::NodeId peer, std::uint64_t number, const Batch& batch);
  void drop_oldest();

  port::Executor& executor_;
  peer::Transport& transport_;
  const std::uint64_t series_;
  bool is_enabled_ = false;
  bool is_ending_ = false;
  std::deque<Batch> kept_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t oldest_ = 0;  // the number of the first kept batch
  base::Instant added_at_;
  std::map<model::NodeId, std::uint64_t> cursors_;  // the next batch for each peer
};

class SeriesReceiver {
 public:
  struct Parts {
    port::Executor& executor;
    peer::Transport& transport;
    std::function<void(SeriesFrame, base::ByteView payload)> on_batch;
    std::function<void(model::NodeId)> on_loss;  // called only while there are subscribers
  };
  explicit SeriesReceiver(Parts parts) : parts_(std::move(parts)) {}

  void set_subscribed(bool has_subscribers);
  // While it is muted, this node gets no batches, and must not ask for them afterwards.
  void set_muted(bool is_muted);
  void on_frame(model::NodeId from, SeriesFrame kind, base::Reader& in);
  void on_peer(model::NodeId peer, bool is_connected);
  // Nothing listens at the peer's address.
  void on_peer_dead(model::NodeId peer);
  // Twice a second, once all nodes number their messages.
  void tick();

 private:
  struct Source {
    std::uint64_t series = 0;  // 0: not heard yet
    std::uint64_t next = 0;
    // Ticks instead of time, so that a pause of this node does not count against the sender.
    unsigned silent_ticks = 0;
    bool is_connected = false;
    bool is_dead = false;
    bool can_repeat = false;      // the batches from `next` on are meant for today's subscribers
    bool is_written_off = false;  // its silence has been reported
    bool has_ended = false;       // no unreported batch of this series can be missing
    bool has_asked = false;       // for a repetition, since the last tick
  };

  void ask(model::NodeId peer, SeriesFrame kind, const Source& source);
  [[nodiscard]] bool is_report_due(model::NodeId peer, const Source& source) const;
  void report_loss(model::NodeId peer);

  Parts parts_;
  std::map<model::NodeId, Source> sources_;
  bool is_muted_ = false;
  bool knows_members_ = false;  // they have had a Source since the first subscriber came
  base::Instant subscribed_since_ = base::Instant::never();  // never: there is no subscriber
};

}  // namespace ostraka::node
