// Turns small reads of objects into few requests. For each object it keeps the first bytes, which
// hold a header that is read at every open, and one window that doubles while reads are sequential.
//
// Threads: one.
#pragma once

#include "base/result.h"
#include "port/object_store.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>

namespace ostraka::object_store {

class ReadAhead {
 public:
  explicit ReadAhead(port::ObjectStore& store) : store_(store) {}

  // As port::File::read_at().
  [[nodiscard]] base::Result<std::size_t> read(const std::string& key, std::uint64_t offset,
                                               std::span<char> out);
  void forget(const std::string& key);
  void clear();

 private:
  struct Window {
    std::uint64_t offset = 0;
    std::string bytes = {};
    bool reaches_end = false;

    [[nodiscard]] bool covers(std::uint64_t from, std::size_t length) const;
  };
  struct Entry {
    Window head = {};
    Window moving = {};
  };

  port::ObjectStore& store_;
  std::map<std::string, Entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace ostraka::object_store
