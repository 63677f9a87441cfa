// This node's cache of script texts by digest, for EVALSHA.
//
// Bounded, with approximate LRU eviction: clients send a text once per connection, and inside MULTI
// they learn too late that it was evicted. Scripts from SCRIPT LOAD are also stored in the meta
// shard.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace ostraka::gateway::resp {

// The internal keyspace of loaded scripts: digest -> text.
inline constexpr model::KeyspaceId kScriptKeyspace = model::KeyspaceId(0xffff'0003U);
// Limits on the number of scripts that SCRIPT LOAD stores, and on the size of one script.
inline constexpr std::int64_t kLoadedScriptsMax = 10'000;
inline constexpr std::size_t kScriptBytesMax = std::size_t{1} << 20;

class ScriptCache {
 public:
  ScriptCache() = default;
  explicit ScriptCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Returns null if the script is not cached. The text is valid until the next put() or clear().
  [[nodiscard]] const std::string* find(base::ByteView digest) const;
  void put(base::ByteView digest, base::ByteView text);
  void clear();

 private:
  struct Text {
    std::string text;
    mutable bool is_used = false;  // since it was last an eviction candidate
  };

  std::size_t bytes_max_ = std::size_t{32} << 20;
  std::size_t bytes_ = 0;
  std::map<std::string, Text, std::less<>> by_digest_;
  std::deque<std::string> order_;
};

}  // namespace ostraka::gateway::resp
