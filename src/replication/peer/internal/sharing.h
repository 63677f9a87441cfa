// Connection sharing: two nodes send their small frames of both channels on one connection, the
// control connection that the node with the lower ID has dialled. A turn then needs one packet for
// a peer, and that packet also carries the TCP acknowledgement.
//
// Sharing starts when both nodes have announced the same four connections. So the shared connection
// leads to the process that each node has reached by dialling. A channel moves to another
// connection with two numbered markers, one on the connection that it leaves and one on the
// connection that it enters. The receiver passes markers in their order, and pauses a connection
// whose marker is early. Receipts tell the sender how many of its bytes are in flight.
//
// Invariant: a channel's frames are delivered in order and without a gap. A control frame waits for
// at most kSharedBytesMax of the bulk channel.
//
// Failures:
// - One of the four connections ends: frames may be lost, so the transport fails the link. The
//   peer does likewise, at the latest when this node's new connections arrive.
// - A marker is lost with its connection: no later marker passes, so no frame follows the gap.
// - The peer stops: its connections close in any order. The shared connection is therefore read to
//   its end even after the link has failed, because it has the peer's last frames.
//
// Format: docs/formats/peer.md. Threads: one reactor.
#pragma once

#include "replication/peer/internal/session.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace ostraka::peer::internal {

// With more bytes in flight to a peer, the bulk channel uses its own connection.
inline constexpr std::size_t kSharedBytesMax = 32U << 10;

// The state for one peer. The transport owns the sessions.
class Sharing {
 public:
  using Sessions = std::array<Session*, 2>;  // by channel

  // `out` and `in` are the dialled and the accepted sessions, and outlive this object.
  Sharing(const Sessions& out, const Sessions& in) : out_(out), in_(in) {}
  Sharing(const Sharing&) = delete;
  Sharing& operator=(const Sharing&) = delete;

  // Announces the four connections, if all are ready. Call when one has become ready.
  void offer(model::NodeId self);
  // Handles `share`, `marker` and `receipt`. An error must end the session.
  [[nodiscard]] base::Status on_frame(Session& session, codec::SessionFrame type,
                                      base::ByteView body);
  // Sends a receipt if one is due.
  void on_input();
  // The session for the next frame of a channel, which has about `bytes`. The link must be up.
  [[nodiscard]] Session& route(std::uint8_t channel, std::size_t bytes);

  // While true, all four sessions are ready. Call stop_sending() before removing any of them.
  [[nodiscard]] bool is_sending() const { return is_sending_; }
  void stop_sending();
  // While true, the peer's frames depend on markers. Before a new session of the peer is accepted,
  // remove the accepted sessions and dialled_input(), and call stop_receiving().
  [[nodiscard]] bool is_receiving() const { return is_receiving_; }
  void stop_receiving();

  // The dialled session on which the peer sends, or null. It outlasts the link.
  [[nodiscard]] Session* dialled_input() const { return dialled_input_; }
  Session* take_dialled_input() { return std::exchange(dialled_input_, nullptr); }
  // The accepted session on which this node sends, or null.
  [[nodiscard]] Session* accepted_output() const {
    return is_sending_ && !is_lower_ ? in_[kControl] : nullptr;
  }

 private:
  [[nodiscard]] std::array<Session*, 4> all() const {
    return {out_[kControl], out_[kBulk], in_[kControl], in_[kBulk]};
  }
  [[nodiscard]] std::optional<std::uint64_t> current_group() const;
  [[nodiscard]] bool start(std::uint64_t group);
  [[nodiscard]] base::Status on_marker(Session& session, std::uint64_t group, std::uint64_t number);
  void pass_markers();
  void move(std::uint8_t channel, Session& to);
  [[nodiscard]] std::uint64_t total(std::uint64_t (Session::*bytes)() const) const;

  const Sessions& out_;
  const Sessions& in_;
  bool is_lower_ = false;                 // this node dials the shared connection
  std::optional<std::uint64_t> offered_;  // by the peer
  std::uint64_t group_ = 0;               // identifies the four connections

  bool is_sending_ = false;
  Sessions routes_ = {};
  std::uint64_t markers_sent_ = 0;
  std::uint64_t arrived_bytes_ = 0;   // by the peer's last receipt
  std::uint64_t reported_bytes_ = 0;  // in this node's last receipt

  bool is_receiving_ = false;
  Session* dialled_input_ = nullptr;
  std::uint64_t markers_passed_ = 0;
};

}  // namespace ostraka::peer::internal
