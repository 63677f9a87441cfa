// Records known damage in the engine's files. Outlives the databases of all epochs.
//
// Threads: any.
#pragma once

#include "base/result.h"

#include <mutex>
#include <string>

namespace ostraka::engine_rocksdb {

class Damage {
 public:
  // Records the first corruption error, which names the file. Other errors are ignored.
  void note(const base::Error& error);
  // Call after all data was replaced.
  void clear();
  [[nodiscard]] std::string text() const;  // empty if no damage is known

 private:
  mutable std::mutex mutex_;
  std::string text_;
};

}  // namespace ostraka::engine_rocksdb
