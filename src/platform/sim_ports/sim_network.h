// A simulated network of byte streams between simulated processes.
//
// Streams behave like TCP: bytes arrive in order or not at all, in chunks of any size, after a
// delay. Packet loss appears as delay. A partition holds bytes until it heals. A process crash
// resets its connections, and a power loss leaves them half-open.
//
// All randomness comes from the seed. Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/prng.h"
#include "base/time.h"
#include "platform/sim_ports/sim_executor.h"
#include "port/network.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::sim_ports {

struct SimNetworkOptions {
  base::Duration delay_min = base::Duration::microseconds(20);
  base::Duration delay_max = base::Duration::microseconds(300);
  // One in this many deliveries is delayed by up to `late_max`, like a retransmitted packet. 0
  // means never.
  std::uint32_t late_one_in = 0;
  base::Duration late_max = base::Duration::milliseconds(200);
  // One in this many deliveries has a flipped bit. 0 means never.
  std::uint32_t corrupt_one_in = 0;
  std::size_t chunk_bytes_max = 16U << 10;  // the largest chunk of a delivery
  std::size_t window_bytes = 256U << 10;    // sent and not consumed, per direction
  std::uint64_t bytes_per_ms = 0;           // bandwidth per connection and direction; 0 = no limit
};

class SimStream;
class SimNetwork;

// The network that connects all simulated hosts. A host is the part of an address before the colon.
class SimFabric {
 public:
  SimFabric(SimScheduler& scheduler, std::uint64_t seed, SimNetworkOptions options = {});
  ~SimFabric();
  SimFabric(const SimFabric&) = delete;
  SimFabric& operator=(const SimFabric&) = delete;

  // Blocks traffic from `from` to `to` until healed: connections stall and new attempts time out.
  void partition_one_way(const std::string& from, const std::string& to);
  void partition(const std::string& a, const std::string& b);
  void heal_one_way(const std::string& from, const std::string& to);
  void heal(const std::string& a, const std::string& b);
  void heal_all();
  // Stops cutting the writes of a turn at random places.
  void keep_writes_whole() { cuts_writes_ = false; }
  [[nodiscard]] bool is_partitioned(const std::string& from, const std::string& to) const;
  // Resets every connection between the two hosts.
  void reset_connections(const std::string& a, const std::string& b);
  // Simulates a firewall that rejects traffic from `from` to `to`. Existing connections are reset,
  // and new connections are refused until heal_all(), even though `to` is listening.
  void reject(const std::string& from, const std::string& to);
  // Adds a delay to all traffic from `from` to `to`. A zero delay or heal_all() removes it.
  void slow(const std::string& from, const std::string& to, base::Duration extra);
  // Sets the base latency between two hosts, in both directions. Healing does not remove it.
  void set_latency(const std::string& a, const std::string& b, base::Duration one_way);

  SimNetworkOptions& options() { return options_; }
  [[nodiscard]] std::uint64_t delivered_bytes() const { return delivered_bytes_; }

 private:
  friend class SimStream;
  friend class SimNetwork;
  friend class SimListener;
  struct Connection;
  struct ListenerEntry {
    SimNetwork* network;
    port::Network::OnAccept* on_accept;
  };
  using Link = std::pair<std::string, std::string>;

  base::Duration draw_delay(const std::string& from, const std::string& to);
  void connect(SimNetwork& from, const std::string& address, base::Instant deadline,
               port::Network::OnConnect on_connect);
  void establish(SimNetwork& from, const std::string& address, port::Network::OnConnect on_connect);
  void pump(const std::shared_ptr<Connection>& connection, int side);
  void deliver(const std::shared_ptr<Connection>& connection, int to_side, base::ByteView bytes);
  void close_side(const std::shared_ptr<Connection>& connection, int to_side, bool reset);
  static void report_close(const std::shared_ptr<Connection>& connection, int to_side, bool reset);
  void pump_all();
  void drop_process(SimNetwork& network, bool silent);

  SimScheduler& scheduler_;
  base::Prng prng_;
  bool cuts_writes_ = true;
  SimNetworkOptions options_;
  std::map<std::string, ListenerEntry> listeners_;
  std::set<Link> partitions_;
  std::set<Link> rejects_;
  std::map<Link, base::Duration> slow_;
  std::map<Link, base::Duration> latencies_;
  std::vector<std::weak_ptr<Connection>> connections_;
  std::uint32_t next_port_ = 40'000;
  std::uint64_t delivered_bytes_ = 0;
};

// One process's endpoint on the fabric. Destroying it ends the process: its connections are reset,
// or left half-open if vanish() was called first.
class SimNetwork final : public port::Network {
 public:
  SimNetwork(SimFabric& fabric, SimExecutor& executor, std::string host);
  ~SimNetwork() override;

  [[nodiscard]] base::Result<std::unique_ptr<port::Listener>> listen(const std::string& address,
                                                                     OnAccept on_accept) override;
  void connect(const std::string& address, base::Instant deadline, OnConnect on_connect) override;
  // Simulates a power loss: peers are not notified.
  void vanish() { silent_ = true; }
  // Assigns an unused stream of a SimNetwork to another reactor of its process.
  static void move_stream(port::Stream& stream, SimExecutor& reactor);

  [[nodiscard]] const std::string& host() const { return host_; }

 private:
  friend class SimFabric;
  friend class SimStream;
  SimFabric& fabric_;
  SimExecutor& executor_;
  std::string host_;
  bool silent_ = false;
};

}  // namespace ostraka::sim_ports
