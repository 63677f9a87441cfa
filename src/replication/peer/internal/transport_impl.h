// The implementation of Transport: a node's sessions, its links to peers, and calls.
//
// A link is the two connections that this node dialled to one peer, and is up once both have
// completed the handshake. If either breaks, both are dropped, so the layer above sees one event. A
// broken link is redialled immediately, and then with exponential backoff and jitter. While two
// nodes share a connection (sharing.h), each link also depends on the peer's connections.
//
// Threads: one reactor. Sessions are owned here, by number. Callbacks of connection attempts find
// the transport through a weak token, and the link by its generation.
#pragma once

#include "base/prng.h"
#include "replication/peer/internal/outgoing_calls.h"
#include "replication/peer/internal/refusal_log.h"
#include "replication/peer/internal/session.h"
#include "replication/peer/internal/sharing.h"
#include "replication/peer/transport.h"

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ostraka::peer::internal {

class TransportImpl final : public Transport, private SessionOwner, private SessionPool {
 public:
  TransportImpl(port::Executor& executor, port::Network& network, TransportOptions options,
                std::uint64_t seed, LineageKeeper* keeper);

  base::Status start(const std::string& listen_address, TransportHandler& handler) override;
  base::Status listen(const std::string& listen_address) override;
  void set_members(std::span<const model::Member> members) override;
  void set_secret(std::string secret) override { local_.secret = std::move(secret); }
  void set_cluster_version(model::ClusterVersion version) override;
  void try_address(model::NodeId member, const std::string& address) override;
  bool send(model::ShardId shard, const protocol::Message& message,
            std::span<const base::Buffer> payloads) override;
  bool send_frame(model::NodeId to, Channel channel, FrameType type, model::ShardId shard,
                  base::ByteView body) override;
  [[nodiscard]] std::size_t frame_bytes_max(model::NodeId to) const override;
  void set_revocation_check(const RevocationCheck& check) override { revocation_check_ = check; }
  [[nodiscard]] std::string caller_certificate_error(model::ShardId call, const std::string& name,
                                                     const std::string& address) const override;
  void call_address(const std::string& address, FrameType type, base::ByteView body,
                    base::Instant deadline, OnReply on_reply) override;
  [[nodiscard]] std::vector<PeerConnectionStatus> status() const override;
  void stop() override;

 private:
  struct Peer {
    model::Member member;
    std::string address;  // connected, or being tried
    std::string other;    // an alternative address; may be empty
    base::Error failure;  // of the last attempt, while `failed`
    bool failed = false;
    std::array<Session*, 2> out = {};  // by channel; null: not dialled or still connecting
    std::array<Session*, 2> in = {};
    Sharing sharing{out, in};
    std::unique_ptr<port::Timer> retry;
    std::uint64_t generation = 0;  // of the link; older connection attempts are dropped
    std::uint32_t failures = 0;
    bool up = false;
    bool waiting = false;                // for the retry timer
    bool is_disconnect_pending = false;  // on_disconnected is owed
    bool is_unknown_to_peer = false;
    std::optional<base::Instant> unconfirmed_at;  // its last connection that had to wait
  };
  using CallNumber = OutgoingCalls::CallNumber;

  // Links.
  void dial(Peer& peer);
  void move_to(Peer& peer, const std::string& address);
  void dial_channel(Peer& peer, std::uint8_t channel);
  void on_dialled(model::NodeId id, std::uint8_t channel, std::uint64_t generation,
                  base::Result<std::unique_ptr<port::Stream>> stream);
  void drop_link(Peer& peer);
  void drop_input(Peer& peer);
  void link_failed(Peer& peer, const base::Error& reason);
  void schedule_retry(Peer& peer);
  void dial_again_now(Peer& peer);
  [[nodiscard]] bool may_queue(const Session& session, std::size_t bytes) const;
  [[nodiscard]] Session* ready_session(model::NodeId to, Channel channel, std::size_t bytes);

  // Lineage (replication/peer/lineage.h).
  base::Status on_offer(Session& session, const LineageOffer& offer) override;
  void on_refused_as_duplicate(Session& session) override;
  void adopt(Peer& peer, const Sighting& process);
  void refuse_duplicates();
  [[nodiscard]] std::vector<Session*> awaiting_confirmation() const;

  // Sessions.
  std::optional<codec::RefuseReason> admit(Session& session) override;
  void on_ready(Session& session) override;
  base::Status on_frame(Session& session, codec::PeerFrameReader& frame) override;
  base::Status on_sharing_frame(Session& session, codec::SessionFrame type,
                                base::ByteView body) override;
  void on_input(Session& session) override;
  void on_ended(Session& session, const base::Error& reason) override;
  void on_accepted(std::unique_ptr<port::Stream> stream);
  base::Status on_message(Session& session, codec::PeerFrameReader& frame);
  Session& add_session() override;
  void remove_session(Session& session) override;
  void tick();

  // Incoming calls.
  bool answer_call(std::uint64_t session, FrameType type, base::ByteView body);

  Peer* find(model::NodeId id);

  port::Executor& executor_;
  port::Network& network_;
  TransportOptions options_;
  base::Prng prng_;
  LocalIdentity local_;
  RefusalLog log_;
  TransportHandler* handler_ = nullptr;
  std::unique_ptr<port::Listener> listener_;
  std::unique_ptr<port::Timer> tick_;
  std::map<std::uint64_t, std::unique_ptr<Session>> sessions_;
  std::map<model::NodeId, Peer> peers_;
  std::vector<model::Member> members_;  // including this node
  OutgoingCalls calls_{executor_, network_, *this};
  std::uint64_t next_number_ = 1;  // of sessions and calls
  ReceivedMessage received_;       // reused
  std::shared_ptr<TransportImpl*> token_ = std::make_shared<TransportImpl*>(this);
  RevocationCheck revocation_check_;  // null: no certificate is revoked
};

}  // namespace ostraka::peer::internal
