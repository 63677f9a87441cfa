// Keeps copied and rolled-back data directories out of a cluster.
//
// Each directory has a lineage (model/lineage.h) with one timeline per process, and each node
// remembers the newest point that it has seen of every other member. After authentication, both
// ends of a link send an offer: their lineage, and the point that they have seen of the other end.
//
// Invariant: a node exchanges frames with only one process of a member at a time, and the lineage
// of that process contains all that the node has seen of the member.
//
// Failures:
// - A crash or power loss: only durable points are announced, so the next process contains them.
// - A directory is rolled back, or a copy is started late: it lacks a point, and is refused.
// - A copy lacks no point yet: a new timeline is adopted only from a dialled connection, and an
//   accepted connection waits for that. So the process at the member's address keeps its place.
//
// Formats: docs/formats/peer.md and docs/formats/data_directory.md. Threads: one reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "model/lineage.h"
#include "replication/peer/transport.h"

#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace ostraka::peer {

inline constexpr const char* kLineageFile = "LINEAGE";

struct Sighting {
  model::Incarnation incarnation = {};
  model::LineagePoint point = {};
  friend bool operator==(const Sighting&, const Sighting&) = default;

  // Nothing has been seen of a member's other disks.
  [[nodiscard]] model::LineagePoint of(model::Incarnation disk) const {
    return disk == incarnation ? point : model::LineagePoint();
  }
};

// The contents of kLineageFile.
struct DirectoryLineage {
  model::Incarnation incarnation = {};
  model::Lineage own = {};
  std::map<model::NodeId, Sighting> seen = {};
  friend bool operator==(const DirectoryLineage&, const DirectoryLineage&) = default;
};

struct LineageOffer {
  model::Lineage own = {};
  model::LineagePoint seen = {};  // of the receiver
  friend bool operator==(const LineageOffer&, const LineageOffer&) = default;
};

[[nodiscard]] std::string encode(const DirectoryLineage& lineage);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Result<DirectoryLineage> decode_directory_lineage(base::ByteView contents);
[[nodiscard]] std::string encode(const LineageOffer& offer);
// Errors: malformed.
[[nodiscard]] base::Result<LineageOffer> decode_lineage_offer(base::ByteView body);

// The node's part of the protocol. No method may call the transport.
class LineageKeeper {
 public:
  LineageKeeper() = default;
  LineageKeeper(const LineageKeeper&) = delete;
  LineageKeeper& operator=(const LineageKeeper&) = delete;
  virtual ~LineageKeeper() = default;

  // Durable. If it is empty, this node compares no lineages.
  [[nodiscard]] virtual const model::Lineage& own() const = 0;
  [[nodiscard]] virtual Sighting seen(model::NodeId member) const = 0;
  virtual void remember(model::NodeId member, const Sighting& sighting) = 0;
  // The address to dial in place of `known`. Empty: do not dial yet.
  [[nodiscard]] virtual std::string address_to_dial(model::NodeId member,
                                                    const std::string& known) const = 0;
  // A process with a copy of the member's directory was refused.
  virtual void on_copy(model::NodeId member, const std::string& address) = 0;
  // A member has shown that this node's own directory is such a copy.
  virtual void on_superseded(model::NodeId witness) = 0;
};

// As in transport.h. `keeper` outlives the transport.
[[nodiscard]] std::unique_ptr<Transport> make_transport(port::Executor& executor,
                                                        port::Network& network,
                                                        TransportOptions options,
                                                        std::uint64_t seed, LineageKeeper& keeper);

}  // namespace ostraka::peer
