// A node's connection to one object store. It counts the requests and remembers an outage.
//
// During an outage, reads fail at once until probe() succeeds. Otherwise the requests to a store
// that hangs would occupy every fetch thread, and each client would wait for its own timeout. A
// failed read may concern only its object, so it is a failed probe that begins an outage. Before
// the first successful probe, any failed read does.
//
// Errors: store_unavailable; object_damaged for an object that is missing or too short.
// Threads: any. All methods that send a request block.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "port/object_store.h"
#include "storage/tables/manifest.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::tables {

// Returns the store with this URL, using the node's credentials. Sends no request.
using OpenStore =
    std::function<base::Result<std::shared_ptr<port::ObjectStore>>(const std::string& url)>;

// The counts are since the start of the process.
struct StoreStatus {
  std::uint64_t gets = 0;
  std::uint64_t puts = 0;
  std::uint64_t lists = 0;
  std::uint64_t deletes = 0;
  std::uint64_t failures = 0;
  std::uint64_t read_bytes = 0;
  std::uint64_t written_bytes = 0;
  std::optional<base::Error> read_error = {};   // set while reads fail at once
  std::optional<base::Error> write_error = {};  // of the latest upload
};

class StoreClient {
 public:
  StoreClient(std::string url, OpenStore open) : url_(std::move(url)), open_(std::move(open)) {}

  [[nodiscard]] base::Result<std::string> get(const std::string& key, const BlockHandle& part);
  [[nodiscard]] base::Status put(const std::string& key, base::ByteView data);
  [[nodiscard]] base::Result<port::ObjectPage> list(const std::string& prefix,
                                                    const std::string& token);
  [[nodiscard]] base::Status remove(const std::string& key);
  // Reads a byte of the object even during an outage, which any answer of the store ends. Then
  // tries the object of the last failed read again.
  [[nodiscard]] base::Status probe(const std::string& key);
  [[nodiscard]] bool needs_probe() const;
  // Of an object that the last probe could not read although the store answered.
  [[nodiscard]] std::optional<base::Error> object_error() const;
  // Makes requests in progress fail soon, so that the process can exit.
  void abort();
  [[nodiscard]] StoreStatus status() const;
  // The store itself, whose requests are not counted.
  [[nodiscard]] base::Result<std::shared_ptr<port::ObjectStore>> open();

 private:
  // Counts the request. Opening is repeated after an error, such as missing credentials.
  template <typename Request>
  [[nodiscard]] auto send(std::uint64_t StoreStatus::* count, Request request);
  [[nodiscard]] base::Result<std::string> send_get(const std::string& key, const BlockHandle& part);

  const std::string url_;
  const OpenStore open_;
  mutable std::mutex mutex_;  // never held during a request
  std::shared_ptr<port::ObjectStore> store_;
  StoreStatus status_;
  bool was_probed_ = false;
  std::string failed_key_;  // empty: none
  std::optional<base::Error> object_error_;
};

}  // namespace ostraka::tables
