// What is known to be damaged in the engine's files. Outlives the databases of all epochs.
//
// Threads: any.
#pragma once

#include "base/result.h"

#include <mutex>
#include <string>

namespace ostraka::engine_rocksdb {

class Damage {
 public:
  // Notes a corruption, which names the file; the first one stays. Other errors are none of it.
  void note(const base::Error& error);
  // Everything was replaced.
  void clear();
  [[nodiscard]] std::string text() const;  // empty = nothing is known

 private:
  mutable std::mutex mutex_;
  std::string text_;
};

}  // namespace ostraka::engine_rocksdb
