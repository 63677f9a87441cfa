// Texts of scripts that clients of this node have sent: EVALSHA names them by their digest.
//
// Bounded; the one that was unused for longest goes first, roughly: clients send a text once for a
// connection, and in MULTI they hear too late that it is forgotten. What SCRIPT LOAD gave is also
// in the home shard.
#pragma once

#include "base/bytes.h"
#include "model/ids.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace ostraka::gateway::resp {

// Where loaded scripts are stored, beyond every database: digest -> text.
inline constexpr model::KeyspaceId kScriptKeyspace = model::KeyspaceId(0xffff'0003U);
// Scripts that SCRIPT LOAD keeps, and the size of each one that a client may send.
inline constexpr std::int64_t kLoadedScriptsMax = 10'000;
inline constexpr std::size_t kScriptBytesMax = std::size_t{1} << 20;

class ScriptCache {
 public:
  ScriptCache() = default;
  explicit ScriptCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Null: not known. The text lives until the next put() or clear().
  [[nodiscard]] const std::string* find(base::ByteView digest) const;
  void put(base::ByteView digest, base::ByteView text);
  void clear();

 private:
  struct Text {
    std::string text;
    mutable bool is_used = false;  // since it was the oldest
  };

  std::size_t bytes_max_ = std::size_t{32} << 20;
  std::size_t bytes_ = 0;
  std::map<std::string, Text, std::less<>> by_digest_;
  std::deque<std::string> order_;
};

}  // namespace ostraka::gateway::resp
