// The siblings that one server stores for one key, under four versioning schemes.
//
// Threads: none. Size: grows with the number of unmerged writes; the lesson is about bounding it.
#pragma once

#include "lab/core/value.h"
#include "protocol/clock/version_vector.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::lab::versions {

using protocol::clock::ActorId;
using protocol::clock::VersionVector;

// A vector as a flat list: actor, count, actor, count …
[[nodiscard]] List to_list(const VersionVector& vector);
[[nodiscard]] VersionVector vector_from(const List& list);

class Siblings {
 public:
  Siblings() = default;
  Siblings(const Siblings&) = delete;
  Siblings& operator=(const Siblings&) = delete;
  virtual ~Siblings() = default;
  // Handles a write at server `self` from a client that has seen `context`. `now_us` is server
  // time.
  virtual void put(const std::string& value, const VersionVector& context, ActorId self,
                   std::int64_t now_us) = 0;
  // Merges another server's export_all().
  virtual void merge(const List& other) = 0;
  [[nodiscard]] virtual List export_all() const = 0;
  // The context that a reader of all values receives.
  [[nodiscard]] virtual VersionVector context() const = 0;
  [[nodiscard]] virtual std::vector<std::string> values() const = 0;  // in a fixed order
};

enum class Stamping : std::uint8_t {
  dotted,             // a dot for the write, a vector for what its writer had seen
  vector_per_value,   // a vector per value, incremented by the server: loses concurrent writes
  vector_per_server,  // one vector over all values: a stale context multiplies siblings
  last_write,         // a timestamp; the latest write wins
};

[[nodiscard]] std::unique_ptr<Siblings> make_siblings(Stamping stamping);

}  // namespace ostraka::lab::versions
