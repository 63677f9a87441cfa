#include "port/object_store.h"

#include <algorithm>
#include <utility>

namespace ostraka::port {

base::Status check_object_key(std::string_view key) {
  constexpr std::size_t kKeyBytesMax = 512;  // S3 allows 1,024 with the store's prefix
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; };
  const std::string enclosed = "/" + std::string(key) + "/";
  if (key.size() > kKeyBytesMax || std::ranges::any_of(key, is_control) ||
      enclosed.contains("//") || enclosed.contains("/.")) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the name of an object must have at most 512 bytes, no control character, "
                      "and no segment that is empty or begins with a dot");
  }
  return {};
}

base::Result<ObjectSizes> list_objects(ObjectStore& store, const std::string& prefix) {
  ObjectSizes sizes;
  ObjectPage page;
  std::size_t pages = 0;
  do {
    const std::string token = std::move(page.next);
    OSTRAKA_ASSIGN(page, store.list(prefix, token));
    if (!token.empty() && page.next == token) {
      return base::fail(base::ErrorCode::io_error, store.url() + " repeats a page of its listing");
    }
    for (ObjectInfo& object : page.objects) {
      sizes[std::move(object.key)] = object.bytes;
    }
    if (std::max(sizes.size(), ++pages) > kListedObjectsMax) {
      return base::fail(base::ErrorCode::too_large,
                        store.url() + " has more than a million objects: use a separate prefix");
    }
  } while (!page.next.empty());
  return sizes;
}

}  // namespace ostraka::port
