// Sends pipelines to a cluster, and repeats them at the next node until they are answered. The
// cluster may therefore execute a request twice.
//
// Errors: those of port::ObjectStore. Threads: any number at once; each call has a connection.
#pragma once

#include "cli/chunk_store/chunk_store.h"
#include "cli/client/redis_client.h"

#include <atomic>
#include <cstddef>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::chunk_store {

class Pipeline {
 public:
  Pipeline& add(std::initializer_list<std::string_view> words) {
    client::append_request(bytes_, std::span(words.begin(), words.size()));
    ++count_;
    return *this;
  }
  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  [[nodiscard]] std::size_t count() const { return count_; }

 private:
  std::string bytes_;
  std::size_t count_ = 0;
};

class Connections {
 public:
  explicit Connections(const Options& options) : options_(options) {}

  // None of the replies is an error.
  [[nodiscard]] base::Result<std::vector<client::Reply>> call(const Pipeline& requests);
  [[nodiscard]] base::Result<client::Reply> call(std::initializer_list<std::string_view> words);

 private:
  [[nodiscard]] base::Result<client::RedisClient> take();
  [[nodiscard]] base::Result<std::vector<client::Reply>> call_once(const Pipeline& requests);

  const Options& options_;
  std::atomic<std::size_t> server_ = 0;
  std::mutex mutex_;
  std::vector<client::RedisClient> idle_;
};

}  // namespace ostraka::chunk_store
