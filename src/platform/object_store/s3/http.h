// The HTTP client of the S3 store. Tests replace it to script a service's replies.
//
// Threads: any number at once; send() blocks.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

namespace ostraka::object_store {

using HttpHeaders = std::map<std::string, std::string>;  // the names are in lower case

struct HttpRequest {
  std::string method;
  std::string origin = {};  // scheme://host
  std::string path = {};    // percent-encoded
  std::string query = {};   // percent-encoded and sorted, without the '?'
  HttpHeaders headers = {};
  base::ByteView body = {};
  std::size_t reply_bytes_max = 0;
  bool bypasses_proxy = false;
};

struct HttpReply {
  int status = 0;
  HttpHeaders headers = {};
  std::string body = {};

  // Empty if the reply lacks the header.
  [[nodiscard]] std::string header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string() : found->second;
  }
};

// A tool stores backups, and should outlast an outage. A node stores tables, and its clients should
// get an error within seconds.
enum class StoreUse : std::uint8_t { backups, tables };

class HttpClient {
 public:
  HttpClient() = default;
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;
  virtual ~HttpClient() = default;

  // Follows no redirect. Errors: connection_closed, which is worth a retry; invalid_argument (the
  // certificate or the URL); io_error (the reply is too large).
  [[nodiscard]] virtual base::Result<HttpReply> send(const HttpRequest& request) = 0;
  // As port::ObjectStore::abort(). The error is cancelled.
  virtual void abort() {}
};

// Loads libcurl on first use. It needs some thirty other libraries, which would cost every node
// memory and start-up time. `ca_bundle` may be empty. Errors: unsupported.
[[nodiscard]] base::Result<std::unique_ptr<HttpClient>> make_curl_client(
    std::string ca_bundle, StoreUse use = StoreUse::backups);

}  // namespace ostraka::object_store
