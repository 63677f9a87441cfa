#include "storage/kv/types/collection/packed.h"

#include "base/assert.h"

namespace ostraka::kv::packed {
namespace {

constexpr std::size_t kElementsAt = 1;
constexpr std::size_t kMembersAt = 2;

unsigned count_at(base::ByteView body, std::size_t at) {
  return static_cast<unsigned char>(body[at]);
}

void add_to_count(std::string& body, std::size_t at, int change) {
  body[at] = static_cast<char>(static_cast<int>(count_at(body, at)) + change);
}

struct Place {
  std::size_t begin = 0;  // the element's offset, or its insertion point
  std::size_t end = 0;
  std::optional<base::ByteView> value;  // set if the element exists
};

Place locate(base::ByteView body, base::ByteView key) {
  base::Reader in(body.substr(kHeaderBytes));
  in.bytes();
  while (in.remaining() > 0) {
    const std::size_t begin = body.size() - in.remaining();
    const base::ByteView present = in.bytes();
    const base::ByteView value = in.bytes();
    if (const int order = present.compare(key); order >= 0) {
      return order > 0 ? Place{.begin = begin, .end = begin, .value = {}}
                       : Place{.begin = begin, .end = body.size() - in.remaining(), .value = value};
    }
  }
  return {.begin = body.size(), .end = body.size(), .value = {}};
}

}  // namespace

void begin(std::string& body) {
  body.assign(kHeaderBytes + 1, '\0');  // including an empty attribute string
}

// Checks only what later reads rely on. They never read past the end, whatever the bytes are.
base::Status check(base::ByteView body) {
  base::Reader in(body);
  const std::uint8_t form = in.u8();
  in.raw(kHeaderBytes - 1);
  in.bytes();
  if (in.ok() && form != static_cast<std::uint8_t>(Form::packed)) {
    return base::fail(base::ErrorCode::format_unknown, "form of a collection");
  }
  return in.ok() ? base::Status() : base::fail(base::ErrorCode::corruption, "small collection");
}

std::size_t members(base::ByteView body) { return count_at(body, kMembersAt); }

base::ByteView attributes(base::ByteView body) {
  return base::Reader(body.substr(kHeaderBytes)).bytes();
}

void set_attributes(std::string& body, base::ByteView attributes) {
  base::Reader in(base::ByteView(body).substr(kHeaderBytes));
  in.bytes();
  std::string encoded;
  base::Writer(encoded).bytes(attributes);
  body.replace(kHeaderBytes, body.size() - kHeaderBytes - in.remaining(), encoded);
}

std::optional<base::ByteView> find(base::ByteView body, base::ByteView key) {
  return locate(body, key).value;
}

bool put(std::string& body, base::ByteView key, base::ByteView value, bool is_member) {
  const Place place = locate(body, key);
  std::string element;
  base::Writer writer(element);
  writer.bytes(key);
  writer.bytes(value);
  const bool is_new = !place.value.has_value();
  body.replace(place.begin, place.end - place.begin, element);
  if (is_new) {
    add_to_count(body, kElementsAt, 1);
    add_to_count(body, kMembersAt, is_member ? 1 : 0);
  }
  return is_new;
}

bool remove(std::string& body, base::ByteView key, bool is_member) {
  const Place place = locate(body, key);
  if (!place.value.has_value()) {
    return false;
  }
  body.erase(place.begin, place.end - place.begin);
  add_to_count(body, kElementsAt, -1);
  add_to_count(body, kMembersAt, is_member ? -1 : 0);
  return true;
}

void list(base::ByteView body, std::vector<Element>& out) {
  out.clear();
  base::Reader in(body.substr(kHeaderBytes));
  in.bytes();
  while (in.remaining() > 0) {
    Element& element = out.emplace_back();
    element.key = in.bytes();
    element.value = in.bytes();
  }
}

bool is_too_large(base::ByteView body) {
  return count_at(body, kElementsAt) > kPackedElementsMax || body.size() > kPackedBytesMax;
}

}  // namespace ostraka::kv::packed
