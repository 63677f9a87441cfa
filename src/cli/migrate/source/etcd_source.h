// Reads the keys and leases of a running etcd through its JSON gateway. All keys are read at one
// revision. A lease has no history, so its remaining time is that at the moment it is read.
//
// Threads: one. Errors: connection_refused (no answer within the retry timeout), past_is_gone (the
// source has compacted the revision), malformed, invalid_argument (with the source's message).
#pragma once

#include "base/result.h"
#include "cli/client/http_client.h"
#include "codec/etcd/internal_messages.h"

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::migrate {

struct EtcdServer {
  std::string address;
  std::string user;  // empty: anonymous
  std::string password;
  std::shared_ptr<const tls::Credentials> tls;  // null: plaintext
};

class EtcdSource {
 public:
  explicit EtcdSource(EtcdServer server) : server_(std::move(server)) {}

  // Logs in, chooses the revision and lists the leases. An unreachable source fails at once; later
  // calls retry for a minute.
  [[nodiscard]] base::Status open();
  [[nodiscard]] const etcd::ResponseHeader& header() const { return header_; }
  [[nodiscard]] std::uint64_t key_count() const { return key_count_; }
  // Whether the source has users, or hides them. Its API does not reveal their passwords.
  [[nodiscard]] bool has_users() const { return has_users_; }

  // Sets `part` to the next leases and keys; a lease precedes its keys. Returns false with the last
  // part, after it has checked that no key is missing.
  [[nodiscard]] base::Result<bool> next(etcd::LoadRequest& part);
  [[nodiscard]] base::Result<std::int64_t> current_revision();

 private:
  template <typename Response, typename Request>
  [[nodiscard]] base::Result<Response> call(std::string_view path, const Request& request);
  [[nodiscard]] base::Result<std::string> post(std::string_view path, const std::string& body);
  [[nodiscard]] base::Result<std::string> post_once(std::string_view path, const std::string& body);
  [[nodiscard]] base::Status log_in();
  [[nodiscard]] base::Result<etcd::RangeResponse> read_page();
  [[nodiscard]] base::Status read_lease(std::int64_t id, bool has_keys, etcd::LoadRequest& part);

  EtcdServer server_;
  std::string token_;
  etcd::ResponseHeader header_;  // of the revision that is read
  std::uint64_t key_count_ = 0;
  bool has_users_ = false;
  std::set<std::int64_t> unread_leases_;
  std::set<std::int64_t> given_leases_;
  std::string next_key_ = std::string(1, '\0');
  std::int64_t page_keys_ = 16;
  std::uint64_t given_keys_ = 0;
};

}  // namespace ostraka::migrate
