// The JSON form of messages, as etcd's gateway writes and reads it.
//
// Bytes are base64, 64-bit numbers are strings, enums are names, and default values are left out.
// The reader also accepts camel-case names, numbers with or without quotes, enums by number, both
// base64 alphabets, null and unknown fields. It rejects a field that is given twice. Threads: pure
// functions.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/etcd/protobuf.h"

#include <string>

namespace ostraka::etcd {

// The untyped forms of the templates below. `message` points to the struct that owns `schema`.
void append_json(const Schema& schema, const void* message, std::string& out);
[[nodiscard]] base::Status read_json(const Schema& schema, base::ByteView in, void* message);

template <typename T>
[[nodiscard]] std::string to_json(const T& message) {
  std::string out;
  append_json(T::kSchema, &message, out);
  return out;
}

// An empty text is an empty message. Errors: as for decode().
template <typename T>
[[nodiscard]] base::Result<T> from_json(base::ByteView in) {
  T message;
  OSTRAKA_TRY(read_json(T::kSchema, in, &message));
  return message;
}

// The transcoders of a grpc::Method.
template <typename T>
[[nodiscard]] base::Result<std::string> json_to_protobuf(base::ByteView json) {
  T message;
  OSTRAKA_TRY(read_json(T::kSchema, json, &message));
  return encode(message);
}

template <typename T>
[[nodiscard]] base::Result<std::string> protobuf_to_json(base::ByteView protobuf) {
  T message;
  OSTRAKA_TRY(read_protobuf(T::kSchema, protobuf, &message));
  return to_json(message);
}

}  // namespace ostraka::etcd
