// What the directory records about an object store since cluster version 6. Format:
// docs/formats/directory.md.
//
// Threads: values and pure functions.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "model/lineage.h"
#include "model/object_stores.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::codec {

struct StoreState {
  static constexpr base::Duration kKeepUnusedMax = base::Duration::seconds(86'400) * 365;
  static constexpr std::size_t kSourcesMax = 8;

  struct Source {
    std::string url;
    std::string folder;
    friend bool operator==(const Source&, const Source&) = default;
  };

  // The grace period of a table. Higher: more time to notice that a copy of the cluster runs by
  // mistake, and more garbage in the store.
  base::Duration keep_unused = base::Duration::seconds(86'400);
  // These two are unknown for a store that was added before cluster version 6.
  std::optional<bool> allows_plaintext = {};
  std::optional<bool> is_own_keyspace = {};  // a chunk store in this cluster
  std::uint64_t fork = 0;                    // the fork ID of the cluster that owns the folder
  // Earlier locations that may have tables which the present one lacks; the newest is first.
  std::vector<Source> sources = {};
  model::Lineage lineage = {};
  bool is_read_only = false;  // attached for a rehearsal: the cluster changes nothing in it
};

[[nodiscard]] std::string encode_store_state(const StoreState& state);
// Empty input gives the defaults. None if it is malformed.
[[nodiscard]] std::optional<StoreState> decode_store_state(base::ByteView encoded);
// Cannot fail, because the reader of the directory rejects a malformed state.
[[nodiscard]] StoreState state_of(const model::ObjectStoreRecord& store);

}  // namespace ostraka::codec
