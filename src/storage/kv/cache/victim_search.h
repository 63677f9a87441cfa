// One bounded step of the leader's search for keys to evict.
//
// The search passes over the cache in a circle: over its keys, or for a volatile-* policy over the
// expiry index. It takes the keys that are among the coldest eighth of the whole cache, and doubles
// that fraction after each pass without a victim. Comparing a key only with its neighbours would
// evict hot keys that share a prefix.
//
// Threads: the shard's reactor, outside apply.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/command/operation.h"
#include "storage/kv/cache/cache.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

// Whether the last pass would have taken any key, and found none.
[[nodiscard]] bool has_no_victims(const Cache& cache);

class VictimSearch {
 public:
  VictimSearch(ShardState& state, Cache& cache, codec::CommandBuilder& command)
      : state_(state), cache_(cache), command_(command), position_(cache.search) {}

  // Adds operations that free about `wanted_bytes`, or fewer if the step ends first. Returns the
  // bytes. After an error of the engine, discard the command and repeat the step.
  [[nodiscard]] base::Result<std::uint64_t> run(std::uint64_t wanted_bytes);

 private:
  // Both continue the pass. They return where it stopped; none: at its end.
  [[nodiscard]] base::Result<std::optional<std::string>> search_keys();
  [[nodiscard]] base::Result<std::optional<std::string>> search_expiry_index();
  [[nodiscard]] base::Status examine_indexed(base::ByteView index_key);
  void examine(base::ByteView stored_key, const LiveRecord& record);
  void choose_threshold();
  [[nodiscard]] bool is_cold(base::ByteView stored_key) const;
  [[nodiscard]] bool is_done() const;

  ShardState& state_;
  Cache& cache_;
  codec::CommandBuilder& command_;
  SearchPosition position_;
  AccessTable::Coldness threshold_ = 0;
  std::uint64_t wanted_bytes_ = 0;
  std::uint64_t found_bytes_ = 0;
  std::size_t victims_ = 0;
  std::size_t cost_ = 0;
  std::string record_;
};

}  // namespace ostraka::kv
