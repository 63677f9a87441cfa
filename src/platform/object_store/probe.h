// Tries the contract of port::ObjectStore on a store, for `ostraka store check` and for tests.
//
// Threads: one; blocking.
#pragma once

#include "base/result.h"
#include "port/object_store.h"

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace ostraka::object_store {

struct ProbeOptions {
  std::string prefix;  // of the probe's objects: unused, and ending with '/'
  std::size_t large_bytes = 0;
  std::size_t listed_objects = 0;
  std::function<void(std::string_view step)> on_passed;
  // False accepts a store that overwrites despite the condition. Backups need it, but tables do
  // not.
  bool needs_conditional_put = true;
};

// Removes its objects afterwards. Errors: those of the store; corruption, if it breaks the
// contract.
[[nodiscard]] base::Status probe(port::ObjectStore& store, const ProbeOptions& options);

}  // namespace ostraka::object_store
