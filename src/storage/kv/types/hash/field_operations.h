// Operations on the expiry of hash fields: HEXPIRE, HTTL, HSETEX and their variants.
//
// Errors are as in Operations. Threads: the shard's reactor.
#pragma once

#include "base/result.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "model/ids.h"
#include "storage/kv/state/live_keys.h"

#include <cstdint>

namespace ostraka::kv {

class FieldOperations {
 public:
  using Operation = codec::Operation;
  using Writer = codec::ResultWriter;

  explicit FieldOperations(LiveKeys& keys) : keys_(keys) {}

  [[nodiscard]] base::Status field_expiries(const Operation& operation, Writer& out);
  [[nodiscard]] base::Status field_expire(const Operation& operation, model::LogIndex index,
                                          Writer& out);
  [[nodiscard]] base::Status field_put(const Operation& operation, model::LogIndex index,
                                       Writer& out);
  // The part of remove_expired for a hash that still has live fields.
  [[nodiscard]] base::Status remove_expired_fields(const Operation& operation,
                                                   model::LogIndex index);
  // The version for WATCH and read-set checks. It changes with each write and each field that
  // expires.
  [[nodiscard]] base::Result<std::uint64_t> version_of_hash(const Operation& operation,
                                                            std::uint64_t written);

 private:
  LiveKeys& keys_;
};

}  // namespace ostraka::kv
