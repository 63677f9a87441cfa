// An object store: named byte strings that are written whole and read in ranges. All calls block.
//
// A put is atomic, and durable when it returns. Reads and listings see every put and removal that
// has returned. Design: docs/design/0053.
//
// Errors of all methods: deadline_exceeded (the store stayed unavailable during the retries) and
// io_error, after which a put or removal may have taken effect or may still do so;
// permission_denied; invalid_argument (the key or the store's settings). Errors name the store.
//
// Threads: any number at once.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::port {

struct ObjectInfo {
  std::string key;
  std::uint64_t bytes = 0;
};

struct ObjectPage {
  std::vector<ObjectInfo> objects = {};  // in any order; may be empty before the last page
  std::string next = {};                 // the token of the next page; empty after the last
};

enum class PutMode : std::uint8_t {
  replace,
  // Fails with already_exists, but may succeed if the object has the same bytes. Of concurrent puts
  // with different bytes, at most one succeeds.
  create_new,
};

class ObjectStore {
 public:
  ObjectStore() = default;
  ObjectStore(const ObjectStore&) = delete;
  ObjectStore& operator=(const ObjectStore&) = delete;
  virtual ~ObjectStore() = default;

  [[nodiscard]] virtual base::Status put(const std::string& key, base::ByteView data,
                                         PutMode mode) = 0;
  // Returns fewer than `length` bytes only at the end of the object. `length` is not 0. Errors:
  // not_found, corruption.
  [[nodiscard]] virtual base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                                      std::size_t length) = 0;
  // The objects whose keys begin with `prefix`. `token` is empty for the first page.
  [[nodiscard]] virtual base::Result<ObjectPage> list(const std::string& prefix,
                                                      const std::string& token) = 0;
  // Succeeds if the object is missing.
  [[nodiscard]] virtual base::Status remove(const std::string& key) = 0;
  // Makes the requests in progress and all later ones fail soon. For a process that is exiting.
  virtual void abort() {}
  // For messages. Has no credentials.
  [[nodiscard]] virtual std::string url() const = 0;
};

// A key that every store accepts has at most 512 bytes and no control character. Its segments,
// separated by '/', are not empty and do not begin with a dot. A folder also cannot hold a key
// together with keys below it, such as "a" and "a/b". Errors: invalid_argument.
[[nodiscard]] base::Status check_object_key(std::string_view key);

using ObjectSizes = std::map<std::string, std::uint64_t, std::less<>>;
inline constexpr std::size_t kListedObjectsMax = 1'000'000;

// All pages of a listing. Errors: too_large above kListedObjectsMax objects or pages.
[[nodiscard]] base::Result<ObjectSizes> list_objects(ObjectStore& store, const std::string& prefix);

}  // namespace ostraka::port
