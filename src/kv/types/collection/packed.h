// The elements of a small collection, one behind the other in one record, in order of their keys.
//
// Behind a header of three bytes (form, elements, members among them) and the type's attributes
// come the elements: key and value, each with its length. A change is a change of the string in
// place. Format: docs/formats/state.md. Threads: none.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

// Beyond either a collection is spread (collection.h). What these are is part of the replicated
// semantics: an entry has to leave the same records everywhere.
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

// A collection without elements.
void begin(std::string& body);
// Errors: corruption, format_unknown.
[[nodiscard]] base::Status check(base::ByteView body);

// All of these require a body that check() has accepted, or that began here.
[[nodiscard]] std::size_t members(base::ByteView body);
[[nodiscard]] base::ByteView attributes(base::ByteView body);
void set_attributes(std::string& body, base::ByteView attributes);
[[nodiscard]] std::optional<base::ByteView> find(base::ByteView body, base::ByteView key);
// True when the key is new.
bool put(std::string& body, base::ByteView key, base::ByteView value, bool is_member);
// Whether it was there.
bool remove(std::string& body, base::ByteView key, bool is_member);
// In order.
void list(base::ByteView body, std::vector<Element>& out);
[[nodiscard]] bool is_too_large(base::ByteView body);

}  // namespace packed

}  // namespace ostraka::kv
