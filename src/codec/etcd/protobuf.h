// Encodes and decodes messages as protobuf (proto3).
//
// A message is a struct with a member `static const Schema kSchema` (schema.h). Fields with the
// default value are left out. A submessage that is held by value is always encoded; one in a
// std::optional or std::variant is encoded if it is present, even if it is empty. Unknown fields
// are skipped, and an enum keeps a number that it has no name for. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <string>

namespace ostraka::etcd {

struct Schema;

// How deep submessages may nest, which bounds the stack. A response to a Txn is one level deeper
// than its request, whose depth is even. The limit is odd so that it never refuses only the
// response, after the Txn has taken effect.
inline constexpr int kMaxDepth = 99;

// The untyped forms of the templates below. `message` points to the struct that owns `schema`.
void append_protobuf(const Schema& schema, const void* message, std::string& out);
[[nodiscard]] base::Status read_protobuf(const Schema& schema, base::ByteView in, void* message);

// Appends to `out`, so that the caller can reuse its capacity.
template <typename T>
void encode_to(std::string& out, const T& message) {
  append_protobuf(T::kSchema, &message, out);
}

template <typename T>
[[nodiscard]] std::string encode(const T& message) {
  std::string out;
  append_protobuf(T::kSchema, &message, out);
  return out;
}

// Errors: malformed; too_large if the message nests too deep, or if its repeated fields would take
// far more memory than their encoding.
template <typename T>
[[nodiscard]] base::Result<T> decode(base::ByteView in) {
  base::Result<T> message;
  if (base::Status status = read_protobuf(T::kSchema, in, &*message); !status.has_value()) {
    message = std::unexpected(std::move(status).error());
  }
  return message;
}

}  // namespace ostraka::etcd
