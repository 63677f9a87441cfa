// Either end of one connection between two nodes: the handshake, then frames.
//
// Each node dials its own two connections to every peer and sends on them. On accepted connections
// it only receives and answers pings, unless the nodes share a connection (sharing.h).
//
// Ownership: the transport owns the session. end() releases the stream immediately, but the object
// is freed later because it may be on the call stack. No callback follows end().
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "codec/peer/peer_frame.h"
#include "codec/peer/peer_frame_greeting.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "port/executor.h"
#include "port/network.h"
#include "replication/peer/internal/handshake.h"
#include "replication/peer/lineage.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::peer::internal {

// Channel numbers on the wire: those of peer::Channel, and single-request calls.
inline constexpr std::uint8_t kControl = 0;
inline constexpr std::uint8_t kBulk = 1;
inline constexpr std::uint8_t kCall = 2;

// This node's identity, shared by all its sessions.
struct LocalIdentity {
  model::ClusterId cluster;
  model::NodeId node;
  model::Incarnation incarnation;
  std::uint8_t engine = codec::kPeerEngineRaft;
  model::ClusterVersion version_known = model::kClusterVersionFirst;  // by this release
  // The cluster's version as known here. Peers that do not support it are refused.
  model::ClusterVersion cluster_version = model::kClusterVersionFirst;
  std::string secret;
  std::uint64_t nonce_seed = 0;
  std::uint64_t nonces = 0;  // issued so far
  std::size_t frame_bytes_max = 0;
  std::uint16_t version_max = kVersionMax;  // announced
  LineageKeeper* keeper = nullptr;          // may be null
};

class Session;

class SessionOwner {
 public:
  SessionOwner() = default;
  SessionOwner(const SessionOwner&) = delete;
  SessionOwner& operator=(const SessionOwner&) = delete;
  virtual ~SessionOwner() = default;
  // Decides whether to admit a peer that has proved that it knows the secret. Returning a reason
  // refuses it. Version, secret and cluster are already checked.
  virtual std::optional<codec::RefuseReason> admit(Session& session) = 0;
  // The peer's offer has arrived. An error ends the session. An accepted session then waits for
  // Session::confirm().
  virtual base::Status on_offer(Session& session, const LineageOffer& offer) = 0;
  // The peer has a working link to another process with this node's identity.
  virtual void on_refused_as_duplicate(Session& session) = 0;
  virtual void on_ready(Session& session) = 0;
  // A frame for the layer above. An error ends the session.
  virtual base::Status on_frame(Session& session, codec::PeerFrameReader& frame) = 0;
  // A frame of sharing.h. An error ends the session.
  virtual base::Status on_sharing_frame(Session& session, codec::SessionFrame type,
                                        base::ByteView body) = 0;
  // A ready session has handled a piece of input, which need not complete a frame.
  virtual void on_input(Session& session) = 0;
  // The stream broke, or the peer refused or violated the protocol. The session has already ended.
  virtual void on_ended(Session& session, const base::Error& reason) = 0;
};

class Session final : public port::StreamHandler {
 public:
  // Follow with dialled() or accepted(). `local` and `owner` outlive the session.
  Session(port::Executor& executor, LocalIdentity& local, SessionOwner& owner, std::uint64_t id);
  void dialled(std::unique_ptr<port::Stream> stream, model::NodeId target, std::uint8_t channel);
  void accepted(std::unique_ptr<port::Stream> stream);

  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] bool is_dialled() const { return dialled_; }
  [[nodiscard]] bool is_ready() const { return state_ == State::ready; }
  [[nodiscard]] bool has_ended() const { return state_ == State::ended; }
  // The admitted peer; before admission, the node that was dialled.
  [[nodiscard]] model::NodeId peer() const { return peer_; }
  [[nodiscard]] model::Incarnation incarnation() const { return incarnation_; }
  [[nodiscard]] std::uint8_t channel() const { return channel_; }
  [[nodiscard]] std::uint16_t version() const { return version_; }
  // The highest cluster version that the peer supports.
  [[nodiscard]] model::ClusterVersion knows() const { return knows_; }
  // Why that version is too old; empty if it is not. Sent to the peer and logged here.
  [[nodiscard]] std::string version_error() const;
  // The names in the peer's certificate; null if the connection is not encrypted.
  [[nodiscard]] const std::vector<std::string>* certified_names() const {
    return stream_ == nullptr ? nullptr : stream_->certified_names();
  }
  // Sets the detail text that accompanies a refusal.
  // Computed once, because status() asks often.
  [[nodiscard]] const port::Fingerprints& fingerprints() const {
    if (fingerprints_.peer.empty() && stream_ != nullptr) {
      fingerprints_ = stream_->fingerprints();
    }
    return fingerprints_;
  }
  void set_certificate_error(std::string text) { certificate_error_ = std::move(text); }
  [[nodiscard]] base::Duration round_trip() const { return round_trip_; }
  [[nodiscard]] bool has_round_trip() const { return answered_ping_.has_value(); }
  [[nodiscard]] std::size_t pending_bytes() const;
  [[nodiscard]] std::uint64_t written_bytes() const { return written_; }
  // The largest frame body that the peer accepts.
  [[nodiscard]] std::size_t frame_bytes_max() const;
  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] base::Instant since() const { return since_; }

  // The peer's process; none before its offer, and if either side compares no lineages.
  [[nodiscard]] model::TimelineId timeline() const { return timeline_; }
  // What this node had seen of the peer before the peer made its offer.
  [[nodiscard]] model::LineagePoint seen_before() const { return seen_before_.of(incarnation_); }
  [[nodiscard]] bool is_unconfirmed() const { return state_ == State::unconfirmed; }
  // Both require an accepted session that is_unconfirmed().
  void confirm();
  void refuse_duplicate();
  // Requires a session that is_ready() and is_pinging().
  void ping();
  // Whether the peer has answered a ping that was sent at `time` or later.
  [[nodiscard]] bool was_alive_at(base::Instant time) const { return answered_ping_ >= time; }

  // Sharing (sharing.h).
  [[nodiscard]] bool can_share() const { return can_share_; }
  [[nodiscard]] std::uint64_t connection_id() const { return connection_id_; }
  // Unlike written_bytes(), it includes the frames that wait for a packet.
  [[nodiscard]] std::uint64_t queued_total() const { return written_ + delayed_.size(); }
  [[nodiscard]] std::uint64_t received_bytes() const { return received_; }
  // From now on, both ends may send frames and pings.
  void make_two_way();
  [[nodiscard]] bool is_two_way() const { return is_two_way_; }
  [[nodiscard]] bool is_pinging() const { return is_two_way_ || (dialled_ && channel_ != kCall); }
  // Delivers no further frame until resume(). `marker` is not 0.
  void pause_at(std::uint64_t marker);
  [[nodiscard]] std::uint64_t paused_at() const { return paused_at_; }  // 0: not paused
  void resume();

  // Append the body to the string from begin_frame(), then call send_frame(). Requires is_ready().
  [[nodiscard]] std::string& begin_frame();
  void send_frame(std::uint8_t type, model::ShardId shard,
                  std::span<const base::Buffer> attached = {});
  // Like send_frame(), but a small frame waits for the next frame, at most for a millisecond, and
  // then shares its packet.
  void send_frame_soon(std::uint8_t type, model::ShardId shard,
                       std::span<const base::Buffer> attached);

  // Ends the session, and closes the stream after the queued data. No callback follows.
  void end();
  // If is_pinging(), sends a ping every `ping_interval`, or every `idle_interval` while it sends
  // nothing else. Returns the time since the last progress, that is, since a byte was received or a
  // queued byte was sent.
  [[nodiscard]] base::Duration tick(base::Instant now, base::Duration ping_interval,
                                    base::Duration idle_interval);

  std::size_t on_bytes(base::ByteView bytes) override;
  void on_closed(const base::Error& reason) override;

 private:
  enum class State : std::uint8_t { greeting, comparing, unconfirmed, ready, ended };

  [[nodiscard]] base::Status handle_frame();
  [[nodiscard]] base::Status handle_greeting(codec::SessionFrame type);
  [[nodiscard]] base::Status handle_challenge();
  [[nodiscard]] base::Status handle_hello();
  [[nodiscard]] base::Status handle_welcome();
  [[nodiscard]] base::Status handle_offer();
  [[nodiscard]] base::Status handle_ping();
  [[nodiscard]] std::uint64_t features() const;
  void send_offer();
  void on_authenticated(std::uint64_t common_features);
  [[nodiscard]] std::optional<codec::RefuseReason> validate_hello(const codec::PeerHello& hello);
  [[nodiscard]] std::optional<codec::RefuseReason> validate_welcome(
      const codec::PeerWelcome& welcome);
  [[nodiscard]] base::Status refuse(codec::RefuseReason reason);
  void send_session_frame(codec::SessionFrame type, base::ByteView body);
  void send_delayed();
  void become_ready();
  void begin_stream(std::unique_ptr<port::Stream> stream);
  void fail(base::Error reason);

  port::Executor& executor_;
  LocalIdentity& local_;
  SessionOwner& owner_;
  std::uint64_t id_;
  std::unique_ptr<port::Stream> stream_;
  codec::PeerFrameReader reader_;
  codec::PeerFrameWriter writer_;
  std::string scratch_;                       // the frame being built
  std::string delayed_;                       // complete frames, which precede all later frames
  std::unique_ptr<port::Timer> delay_timer_;  // null until the first delayed frame
  Transcript transcript_;
  std::string address_;
  std::string certificate_error_;
  mutable port::Fingerprints fingerprints_;
  base::Instant since_;
  base::Instant last_progress_;
  base::Instant last_ping_;
  std::optional<base::Instant> answered_ping_;
  Sighting seen_before_;
  model::TimelineId timeline_;
  bool has_sent_ = false;      // a frame since the last ping
  std::uint64_t written_ = 0;  // total bytes
  std::uint64_t last_sent_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t connection_id_ = 0;
  std::uint64_t paused_at_ = 0;
  base::Duration round_trip_;
  model::Incarnation incarnation_;
  model::NodeId peer_;
  std::uint16_t version_ = 0;
  model::ClusterVersion knows_ = model::kClusterVersionFirst;
  std::uint8_t channel_ = kControl;
  State state_ = State::greeting;
  bool dialled_ = false;
  bool can_share_ = false;
  bool is_two_way_ = false;
};

}  // namespace ostraka::peer::internal
