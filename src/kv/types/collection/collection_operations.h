// What operations on hashes and sets do and answer, and what all types of collections share:
// element_* work for every type whose elements have names.
//
// Another type is a class like this one over Collection, and its rows in Operations::perform().
// Errors are as in operations.h. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/types/collection.h"
#include "kv/state/live_keys.h"
#include "kv/types/collection/collection.h"
#include "kv/types/collection/live_members.h"
#include "kv/types/hash/field_operations.h"
#include "kv/types/set/set_operations.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ostraka::kv {

// Names are parts of keys of the engine.
inline constexpr std::size_t kElementNameMax = std::size_t{64} << 10;

// False if the key has another type; the error reply is then written.
[[nodiscard]] bool accepts_type(Collection::Found found, codec::ResultWriter& out);
// True if the list of names is malformed or empty, or a name is too long; the error reply is then
// written. Every `step`-th item of the list is a name.
[[nodiscard]] bool rejects_names(const codec::Operation& operation, std::size_t step,
                                 codec::ResultWriter& out);

class CollectionOperations {
 public:
  explicit CollectionOperations(LiveKeys& keys) : keys_(keys) {}

  // An operation on a collection (codec/command/operation.h, from type_of on) in the entry at
  // `index`, or a read.
  [[nodiscard]] base::Status perform(const codec::Operation& operation, model::LogIndex index,
                                     codec::ResultWriter& out);
  // Of check_element.
  [[nodiscard]] base::Result<bool> holds(const codec::Operation& guard);

 private:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;
  using Names = std::set<std::string, std::less<>>;

  // Operations that exist only for hash fields or only for sets.
  [[nodiscard]] base::Status delegate(const Operation& operation, Writer& out);

  [[nodiscard]] base::Status type_of(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status encoding_of(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status memory_of(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status count(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status get(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status all(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status scan(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status random(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status put(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status remove(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status take(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status hash_increment(const Operation& operation, Writer& out);

  LiveKeys& keys_;
  FieldOperations fields_{keys_};
  SetOperations sets_{keys_};
  model::LogIndex index_;
  std::string items_;
};

// Draws members by a random number: of the same collection the same ones. `count` different ones,
// or all of them when it has no more; with `repeats` each draw is made anew. Appends name and value
// of each. False: more would have to be looked at than one operation may. Errors: as Collection.
struct SampledMember {
  std::string name;
  std::string value;
};
[[nodiscard]] base::Result<bool> sample_members(LiveMembers& members, std::uint64_t count,
                                                bool repeats, std::uint64_t seed,
                                                std::vector<SampledMember>& out);

}  // namespace ostraka::kv
