#include "cli/migrate/source/etcd_source.h"

#include "cli/terminal/printable.h"
#include "codec/etcd/auth_messages.h"
#include "codec/etcd/cluster_messages.h"
#include "codec/etcd/error.h"
#include "codec/etcd/json.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

namespace ostraka::migrate {
namespace {

constexpr base::Duration kEtcdAnswerMax = base::Duration::seconds(30);
constexpr std::chrono::seconds kEtcdRetryTimeout{60};
constexpr std::chrono::milliseconds kEtcdRetryPause{200};
// etcd counts the rest of the range for every page, so small pages make the import quadratic. It
// also builds each page in memory, so the number of keys follows the size of the previous page.
constexpr std::int64_t kPageKeysMax = 10'000;
constexpr std::int64_t kPageBytes = std::int64_t{4} << 20;
constexpr std::size_t kEtcdAnswerBytesMax = std::size_t{256} << 20;
constexpr std::size_t kLeasesPerPart = 100;
constexpr std::int64_t kLeaseSecondsMax = 9'000'000'000;
// As a key, the first possible key. As the end of a range, no end.
constexpr std::string_view kZeroByte("\0", 1);

// `busy` means that the request may be retried.
base::Error error_of_answer(const client::HttpAnswer& answer) {
  const std::string text =
      etcd::from_json<etcd::RpcStatus>(answer.body).value_or(etcd::RpcStatus()).message;
  const auto is = [&text](etcd::Error error) { return text == etcd::text_of(error); };
  if (is(etcd::Error::compacted)) {
    return {base::ErrorCode::past_is_gone,
            "it has compacted the revision that was being read: pause its compaction"};
  }
  if (is(etcd::Error::user_empty) || is(etcd::Error::permission_denied)) {
    return {base::ErrorCode::invalid_argument,
            text + ": name a user who may read all keys, as in etcd://root@HOST:PORT"};
  }
  if (is(etcd::Error::invalid_auth_token) || is(etcd::Error::auth_old_revision)) {
    return {base::ErrorCode::unauthenticated, text};
  }
  if (answer.status == 503 || is(etcd::Error::too_many_requests)) {
    return {base::ErrorCode::busy, console::printable(text)};
  }
  if (text.contains("message larger than max")) {
    return {base::ErrorCode::too_large, console::printable(text)};
  }
  if (text.empty() || answer.status == 404) {
    return {base::ErrorCode::invalid_argument,
            fmt::format("HTTP status {} ({}): the source must be the client port of etcd 3.4 or "
                        "later, with --enable-grpc-gateway",
                        answer.status, console::printable(answer.body))};
  }
  return {base::ErrorCode::invalid_argument, console::printable(text)};
}

}  // namespace

base::Result<std::string> EtcdSource::post_once(std::string_view path, const std::string& body) {
  auto answer = client::http_call(server_.address,
                                  {.method = "POST",
                                   .path = fmt::format("/v3/{}", path),
                                   .body = body,
                                   .tls = server_.tls.get(),
                                   .token = token_,
                                   .answer_bytes_max = kEtcdAnswerBytesMax},
                                  kEtcdAnswerMax);
  if (!answer.has_value()) {
    const base::ErrorCode code = answer.error().code;
    const bool may_need_tls =
        (code == base::ErrorCode::malformed || code == base::ErrorCode::connection_closed) &&
        server_.tls == nullptr;
    return base::fail(
        code == base::ErrorCode::too_large ? code : base::ErrorCode::connection_refused,
        answer.error().to_string() + (may_need_tls ? " (for a port with TLS, use etcds://)" : ""));
  }
  if (answer->status != 200) {
    return std::unexpected(error_of_answer(*answer));
  }
  // An empty text would be read as a response without keys.
  if (!answer->body.ends_with('}') && !answer->body.ends_with("}\n")) {
    return base::fail(base::ErrorCode::connection_refused, "the response is incomplete");
  }
  return std::move(answer->body);
}

base::Result<std::string> EtcdSource::post(std::string_view path, const std::string& body) {
  for (const auto since = std::chrono::steady_clock::now();;) {
    base::Result<std::string> answer = post_once(path, body);
    if (answer.has_value() || header_.revision == 0 ||
        std::chrono::steady_clock::now() - since >= kEtcdRetryTimeout) {
      return answer;
    }
    if (answer.error().code == base::ErrorCode::unauthenticated) {
      // If the login fails, the next attempt reports that.
      static_cast<void>(log_in());
    } else if (answer.error().code != base::ErrorCode::busy &&
               answer.error().code != base::ErrorCode::connection_refused) {
      return answer;
    }
    std::this_thread::sleep_for(kEtcdRetryPause);
  }
}

template <typename Response, typename Request>
base::Result<Response> EtcdSource::call(std::string_view path, const Request& request) {
  OSTRAKA_ASSIGN(const std::string answer, post(path, etcd::to_json(request)));
  OSTRAKA_ASSIGN(Response response, etcd::from_json<Response>(answer));
  // A load balancer may lead to another cluster, whose revisions mean something else.
  if (response.header.cluster_id == 0 ||
      (header_.cluster_id != 0 && response.header.cluster_id != header_.cluster_id)) {
    return base::fail(base::ErrorCode::malformed, "a response is not from this etcd cluster");
  }
  return response;
}

base::Status EtcdSource::log_in() {
  const std::string previous = std::exchange(token_, {});
  const auto answer = post_once(
      "auth/authenticate",
      etcd::to_json(etcd::AuthenticateRequest{.name = server_.user, .password = server_.password}));
  if (!answer.has_value()) {
    if (answer.error().context == etcd::text_of(etcd::Error::auth_not_enabled)) {
      return {};
    }
    token_ = previous;
    return std::unexpected(answer.error());
  }
  OSTRAKA_ASSIGN(const auto response, etcd::from_json<etcd::AuthenticateResponse>(*answer));
  if (response.token.find_first_of("\r\n") != std::string::npos) {
    return base::fail(base::ErrorCode::malformed, "its token is not valid in an HTTP header");
  }
  token_ = response.token;
  return {};
}

base::Status EtcdSource::open() {
  if (!server_.user.empty()) {
    OSTRAKA_TRY(log_in());
  }
  const etcd::RangeRequest all{
      .key = std::string(kZeroByte), .range_end = std::string(kZeroByte), .count_only = true};
  OSTRAKA_ASSIGN(const auto counted, call<etcd::RangeResponse>("kv/range", all));
  if (counted.header.revision < 1 || counted.header.revision == INT64_MAX || counted.count < 0) {
    return base::fail(base::ErrorCode::malformed, "its revision or its count is not valid");
  }
  header_ = counted.header;
  key_count_ = static_cast<std::uint64_t>(counted.count);
  OSTRAKA_ASSIGN(const auto listed, call<etcd::LeaseLeasesResponse>("lease/leases", etcd::Empty()));
  for (const etcd::LeaseStatus& lease : listed.leases) {
    unread_leases_.insert(lease.id);
  }
  const auto users = call<etcd::AuthUserListResponse>("auth/user/list", etcd::Empty());
  has_users_ = !token_.empty() || (users.has_value() && !users->users.empty());
  return {};
}

base::Result<std::int64_t> EtcdSource::current_revision() {
  const etcd::RangeRequest one{.key = std::string(kZeroByte), .count_only = true};
  OSTRAKA_ASSIGN(const auto response, call<etcd::RangeResponse>("kv/range", one));
  return response.header.revision;
}

base::Status EtcdSource::read_lease(std::int64_t id, bool has_keys, etcd::LoadRequest& part) {
  OSTRAKA_ASSIGN(const auto lease, call<etcd::LeaseTimeToLiveResponse>(
                                       "lease/timetolive", etcd::LeaseTimeToLiveRequest{.id = id}));
  // A lease that has ended since the revision still had its keys then. Without remaining time, it
  // expires in the target too, which deletes the keys as the source did.
  const bool has_ended = lease.granted_ttl <= 0;
  if (has_ended && !has_keys) {
    return {};
  }
  const std::int64_t granted = std::clamp<std::int64_t>(lease.granted_ttl, 1, kLeaseSecondsMax);
  // etcd rounds the remaining time down, and a lease must not expire early.
  const std::int64_t seconds = std::clamp<std::int64_t>(lease.ttl, -1, granted - 1) + 1;
  part.leases.push_back(
      {.id = id, .granted_ttl = granted, .remaining_ms = has_ended ? 0 : seconds * 1000});
  given_leases_.insert(id);
  return {};
}

base::Result<etcd::RangeResponse> EtcdSource::read_page() {
  for (;;) {
    const etcd::RangeRequest request{.key = next_key_,
                                     .range_end = std::string(kZeroByte),
                                     .limit = page_keys_,
                                     .revision = header_.revision};
    auto page = call<etcd::RangeResponse>("kv/range", request);
    if (page.has_value() || page.error().code != base::ErrorCode::too_large || page_keys_ == 1) {
      return page;
    }
    page_keys_ = std::max<std::int64_t>(page_keys_ / 10, 1);
  }
}

base::Result<bool> EtcdSource::next(etcd::LoadRequest& part) {
  part = {};
  // Listed leases come first, so that their remaining times are close to the revision.
  if (!unread_leases_.empty()) {
    while (!unread_leases_.empty() && part.leases.size() < kLeasesPerPart) {
      OSTRAKA_TRY(read_lease(unread_leases_.extract(unread_leases_.begin()).value(),
                             /*has_keys=*/false, part));
    }
    return true;
  }
  OSTRAKA_ASSIGN(etcd::RangeResponse page, read_page());
  std::int64_t bytes = 1;
  for (const etcd::KeyValue& kv : page.kvs) {
    if (kv.key < next_key_ || kv.mod_revision > header_.revision) {
      return base::fail(base::ErrorCode::malformed, "it returned a key that was not requested");
    }
    next_key_ = kv.key + '\0';
    bytes += std::ssize(kv.key) + std::ssize(kv.value);
    if (kv.lease != 0 && !given_leases_.contains(kv.lease)) {
      OSTRAKA_TRY(read_lease(kv.lease, /*has_keys=*/true, part));
    }
  }
  page_keys_ = std::clamp<std::int64_t>(std::ssize(page.kvs) * kPageBytes / bytes, 1,
                                        std::min(4 * page_keys_, kPageKeysMax));
  given_keys_ += page.kvs.size();
  const bool has_more = page.more && !page.kvs.empty() && given_keys_ <= key_count_;
  if (!has_more && given_keys_ != key_count_) {
    return base::fail(base::ErrorCode::malformed,
                      fmt::format("it counted {} keys and returned {}", key_count_, given_keys_));
  }
  part.kvs = std::move(page.kvs);
  return has_more;
}

}  // namespace ostraka::migrate
