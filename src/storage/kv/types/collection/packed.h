// The packed encoding of a small collection: all elements in one record, sorted by key.
//
// A three-byte header (form, number of elements, number of members) and the type's attributes
// precede the elements, each a length-prefixed key and value. Changes edit the string in place.
// Format: docs/formats/state.md. Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// Above either limit, a collection becomes row-encoded (collection.h). The limits are part of the
// replicated semantics: an entry must produce the same records on every replica.
inline constexpr std::size_t kPackedElementsMax = 128;
inline constexpr std::size_t kPackedBytesMax = 4096;

// The first byte of a collection's record.
enum class Form : std::uint8_t { packed = 0, spread = 1 };

struct Element {
  base::ByteView key;  // begins with its part
  base::ByteView value;
};

namespace packed {

inline constexpr std::size_t kHeaderBytes = 3;

// Initializes an empty collection.
void begin(std::string& body);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Status check(base::ByteView body);

// The functions below require a body that check() has accepted or begin() has created.
[[nodiscard]] std::size_t members(base::ByteView body);
[[nodiscard]] base::ByteView attributes(base::ByteView body);
void set_attributes(std::string& body, base::ByteView attributes);
[[nodiscard]] std::optional<base::ByteView> find(base::ByteView body, base::ByteView key);
// True when the key is new.
bool put(std::string& body, base::ByteView key, base::ByteView value, bool is_member);
// Returns whether the key existed.
bool remove(std::string& body, base::ByteView key, bool is_member);
// In order.
void list(base::ByteView body, std::vector<Element>& out);
[[nodiscard]] bool is_too_large(base::ByteView body);

}  // namespace packed

}  // namespace ostraka::kv
