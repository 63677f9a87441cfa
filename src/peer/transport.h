// Sessions between nodes: who is there, two connections per peer (control: votes, heartbeats,
// acknowledgements, requests; bulk: entries, snapshots), batches, reconnection with back-off,
// bounds in bytes.
//
// Threads: one reactor. Frames are codec/peer/peer_frame.h; a payload is attached as Buffers and
// sent without copying. Messages to a peer on one channel arrive in order or not at all (a broken
// connection loses what was queued and tells on_disconnected).
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/cluster_version.h"
#include "model/ids.h"
#include "model/membership.h"
#include "port/executor.h"
#include "port/network.h"
#include "protocol/core/message.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::peer {

enum class Channel : std::uint8_t { control = 0, bulk = 1 };

// The largest frame that programs of the first cluster version take: a larger one would end the
// connection.
inline constexpr std::size_t kFrameBytesFirst = 72U << 20;

// Frame types above the greeting. Numbers are on the wire: never re-used.
enum class FrameType : std::uint8_t {
  protocol_message = 1,    // a replication message with its payloads
  forward_request = 2,     // router: a batch of commands for the shard's leader
  forward_reply = 3,       // router: results
  read_index_request = 4,  // router: bounded-staleness and follower reads
  read_index_reply = 5,
  snapshot_chunk = 6,
  snapshot_reply = 7,
  join_request = 8,  // membership: a new node asks to be admitted
  join_reply = 9,
  admin_request = 10,  // an operator's command forwarded to the leader
  admin_reply = 11,
  shard_report = 12,      // which shards the sender leads, and how busy they are
  published = 15,         // messages for whoever listens at the receiver
  listeners = 16,         // how many listen to which channel at the sender
  ask_written_keys = 17,  // clients of the sender keep copies of keys that the receiver may lead
  written_keys = 18,
  leaderless = 239,  // all about such keyspaces
};

// A received protocol message.
struct ReceivedMessage {
  model::ShardId shard;
  protocol::Message message;
  std::vector<base::Buffer> payloads;  // one per message.entries
};

class TransportHandler {
 public:
  TransportHandler() = default;
  TransportHandler(const TransportHandler&) = delete;
  TransportHandler& operator=(const TransportHandler&) = delete;
  virtual ~TransportHandler() = default;
  virtual void on_protocol_message(ReceivedMessage& received) = 0;
  // Any other frame. `from` is the authenticated member. It is none for a frame of call_address()
  // (a joining node has no id yet): `shard` names the call then, and send_frame() to no node with
  // this shard answers it.
  virtual void on_frame(model::NodeId from, FrameType type, model::ShardId shard,
                        base::ByteView body) = 0;
  virtual void on_connected(model::NodeId peer) = 0;
  // The connection broke (reset or closed); `refused` = a new attempt was actively refused as well.
  virtual void on_disconnected(model::NodeId peer, bool refused) = 0;
};

struct TransportOptions {
  model::ClusterId cluster;
  model::NodeId self;
  model::Incarnation incarnation;
  std::uint8_t engine = 1;  // the replication engine, by its number; one of another is refused
  // Announced to every peer: the highest cluster version that this program knows.
  model::ClusterVersion version_known = model::kClusterVersionNewest;
  // empty: peers are not authenticated (loopback only)
  std::string peer_secret;
  // Queued per peer; beyond, send() says busy. A frame counts at most half of it, so that the
  // largest finds a place beside small ones. Higher: more memory for a peer that does not read;
  // lower: bursts are refused and sent again.
  std::size_t control_bytes_max = 16U << 20;
  std::size_t bulk_bytes_max = 64U << 20;
  // A received frame; larger: the connection is closed. Beyond kFrameBytesFirst only on a member's
  // bulk connection, and sent only to who announced cluster version 2. There is room for the
  // largest answer to a client (gateway::resp::ConnectionLimits::output_bytes_max).
  std::size_t frame_bytes_max = 260U << 20;
  // One line for people about a peer that is refused or refuses; at most one per reason and
  // log_interval. Null: silent.
  std::function<void(std::string_view)> log;
  base::Duration log_interval = base::Duration::seconds(10);
};

struct PeerConnectionStatus {
  model::NodeId id;
  model::Incarnation incarnation;       // as configured, or as learned when that was none
  bool connected = false;               // both channels to the peer are up
  bool is_unknown_to_peer = false;      // the peer refused this node: it knows no such member
  bool has_inbound_connection = false;  // the peer has a connection to this node
  std::string address;                  // where it is connected, else where it is looked for
  std::string failure;                  // why the last attempt to connect failed; empty: it did not
  std::uint16_t version = 0;
  model::ClusterVersion knows;  // the highest cluster version, as announced; none: not connected
  std::size_t queued_bytes = 0;
  base::Duration round_trip;
  std::uint64_t sent_bytes = 0;  // over the present connections
};

class Transport {
 public:
  Transport() = default;
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;
  virtual ~Transport() = default;

  // Listens; frames go to `handler`. Errors of listening as port::Network. With an empty address
  // nobody is listened to before listen().
  [[nodiscard]] virtual base::Status start(const std::string& listen_address,
                                           TransportHandler& handler) = 0;
  [[nodiscard]] virtual base::Status listen(const std::string& listen_address) = 0;
  // Who may connect and where they are; after start(). Members that are gone are disconnected;
  // another incarnation of a member is refused (except that an incarnation of 0 is learned from the
  // first greeting and reported through status()).
  // A link that works is kept when the address of its member changes.
  virtual void set_members(std::span<const model::Member> members) = 0;
  // Of greetings from now on; connections that are up stay.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): who overrides it keeps the secret
  virtual void set_secret(std::string /*secret*/) {}
  // Programs that do not know this version are refused from now on, and cut where they are
  // connected.
  virtual void set_cluster_version(model::ClusterVersion version) = 0;
  // Where a member may be as well: while it cannot be reached, this address and that of
  // set_members() are tried in turn. Whoever answers there has to prove that it is the member.
  virtual void try_address(model::NodeId member, const std::string& address) = 0;
  // Queues a protocol message; its channel follows from whether it carries entries or must stay
  // behind them. False when the peer is not connected or its queue is full (the protocol's own
  // retry covers it).
  virtual bool send(model::ShardId shard, const protocol::Message& message,
                    std::span<const base::Buffer> payloads) = 0;
  // As send, for any other frame. To no node: answers the call that on_frame named, and ends it.
  virtual bool send_frame(model::NodeId to, Channel channel, FrameType type, model::ShardId shard,
                          base::ByteView body) = 0;
  // The largest body that send_frame() takes for bulk to this peer, which depends on its program. A
  // larger one is refused for as long as the peer is what it is. Of who is not connected nothing is
  // known: the largest of all.
  [[nodiscard]] virtual std::size_t frame_bytes_max(model::NodeId /*to*/) const {
    return kFrameBytesFirst;
  }
  // Why the certificate of who made this call is not for a new member of this name at this address;
  // empty when it is, or when the call came without one.
  [[nodiscard]] virtual std::string caller_certificate_error(model::ShardId /*call*/,
                                                             const std::string& /*name*/,
                                                             const std::string& /*address*/) const {
    return {};
  }
  // One request to an address that is not a member yet (join): connects, sends, waits for one
  // frame, closes.
  using OnReply = std::move_only_function<void(base::Result<base::Buffer>)>;
  virtual void call_address(const std::string& address, FrameType type, base::ByteView body,
                            base::Instant deadline, OnReply on_reply) = 0;
  [[nodiscard]] virtual std::vector<PeerConnectionStatus> status() const = 0;
  virtual void stop() = 0;
};

// `executor` and `network` outlive the transport. `seed` gives back-off jitter and, with the
// secret, the nonces: another one for each start of a process.
[[nodiscard]] std::unique_ptr<Transport> make_transport(port::Executor& executor,
                                                        port::Network& network,
                                                        TransportOptions options,
                                                        std::uint64_t seed);

}  // namespace ostraka::peer
