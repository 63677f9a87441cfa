// HttpClient on libcurl (http.h).
#include "platform/object_store/s3/http.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::object_store {
namespace {

constexpr long kConnectSeconds = 10;
// A service may take a while to join the parts of an upload, and sends only white space meanwhile.
constexpr long kSilentSeconds = 60;
constexpr long kShortConnectSeconds = 2;
constexpr long kShortSilentSeconds = 5;
constexpr long kRequestSeconds = 900;
constexpr std::size_t kReplyHeadersMax = 256;

struct Curl {
  decltype(&curl_global_init) global_init = nullptr;
  decltype(&curl_easy_init) init = nullptr;
  decltype(&curl_easy_cleanup) cleanup = nullptr;
  decltype(&curl_easy_reset) reset = nullptr;
  decltype(&curl_easy_setopt) set = nullptr;
  decltype(&curl_easy_perform) perform = nullptr;
  decltype(&curl_easy_getinfo) info = nullptr;
  decltype(&curl_easy_strerror) describe = nullptr;
  decltype(&curl_slist_append) append = nullptr;
  decltype(&curl_slist_free_all) free_list = nullptr;
};

std::optional<Curl> load_curl() {
  void* const library = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  const auto find = [library]<typename Function>(Function& function, const char* name) {
    function = reinterpret_cast<Function>(::dlsym(library, name));
    return function != nullptr;
  };
  Curl curl;
  const bool is_loaded =
      library != nullptr && find(curl.global_init, "curl_global_init") &&
      find(curl.init, "curl_easy_init") && find(curl.cleanup, "curl_easy_cleanup") &&
      find(curl.reset, "curl_easy_reset") && find(curl.set, "curl_easy_setopt") &&
      find(curl.perform, "curl_easy_perform") && find(curl.info, "curl_easy_getinfo") &&
      find(curl.describe, "curl_easy_strerror") && find(curl.append, "curl_slist_append") &&
      find(curl.free_list, "curl_slist_free_all") &&
      curl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  return is_loaded ? std::optional(curl) : std::nullopt;
}

struct Transfer {
  std::size_t bytes_max = 0;
  HttpReply reply = {};
  std::array<char, CURL_ERROR_SIZE> error = {};
};

// A callback that takes fewer bytes than it gets ends the transfer with CURLE_WRITE_ERROR.
std::size_t on_body(char* bytes, std::size_t /*one*/, std::size_t count, void* context) {
  auto& transfer = *static_cast<Transfer*>(context);
  if (count > transfer.bytes_max - transfer.reply.body.size()) {
    return 0;
  }
  transfer.reply.body.append(bytes, count);
  return count;
}

std::size_t on_header(char* bytes, std::size_t /*one*/, std::size_t count, void* context) {
  HttpHeaders& headers = static_cast<Transfer*>(context)->reply.headers;
  const std::string_view line(bytes, count);
  if (const std::size_t colon = line.find(':'); colon != std::string_view::npos) {
    std::string name(line.substr(0, colon));
    std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
    const std::string_view value =
        line.substr(std::min(line.find_first_not_of(" \t", colon + 1), line.size()));
    headers[name] = value.substr(0, value.find_last_not_of(" \t\r\n") + 1);
  }
  return headers.size() > kReplyHeadersMax ? 0 : count;
}

// Called at least once a second.
int on_progress(void* is_aborted, curl_off_t /*total_down*/, curl_off_t /*down*/,
                curl_off_t /*total_up*/, curl_off_t /*up*/) {
  return *static_cast<const std::atomic<bool>*>(is_aborted) ? 1 : 0;
}

base::ErrorCode error_code_of(CURLcode result) {
  if (result == CURLE_ABORTED_BY_CALLBACK) {
    return base::ErrorCode::cancelled;
  }
  if (result == CURLE_WRITE_ERROR) {
    return base::ErrorCode::io_error;
  }
  constexpr std::array kPermanent{CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CACERT_BADFILE,
                                  CURLE_URL_MALFORMAT, CURLE_UNSUPPORTED_PROTOCOL};
  return std::ranges::find(kPermanent, result) != kPermanent.end()
             ? base::ErrorCode::invalid_argument
             : base::ErrorCode::connection_closed;
}

class CurlClient final : public HttpClient {
 public:
  CurlClient(const Curl& curl, std::string ca_bundle, StoreUse use)
      : curl_(curl), ca_bundle_(std::move(ca_bundle)), is_impatient_(use == StoreUse::tables) {}

  void abort() override { is_aborted_ = true; }

  base::Result<HttpReply> send(const HttpRequest& request) override {
    Handle handle = take();
    // Without the empty header, libcurl waits for "100 Continue" before it sends a large body.
    HeaderList headers(curl_.append(nullptr, "Expect:"), curl_.free_list);
    bool has_memory = handle != nullptr && headers != nullptr;
    for (const auto& [name, value] : request.headers) {
      has_memory =
          has_memory && curl_.append(headers.get(), (name + ": " + value).c_str()) != nullptr;
    }
    if (!has_memory) {
      return base::fail(base::ErrorCode::io_error, "libcurl is out of memory");
    }
    Transfer transfer{.bytes_max = request.reply_bytes_max};
    CURLcode result = configure(handle.get(), request, headers.get(), transfer);
    result = result == CURLE_OK ? curl_.perform(handle.get()) : result;
    long status = 0;
    curl_.info(handle.get(), CURLINFO_RESPONSE_CODE, &status);
    transfer.reply.status = static_cast<int>(status);
    give_back(std::move(handle));
    if (result == CURLE_OK) {
      return std::move(transfer.reply);
    }
    return base::fail(error_code_of(result), result == CURLE_WRITE_ERROR
                                                 ? "the reply is larger than requested"
                                             : transfer.error[0] != '\0' ? transfer.error.data()
                                                                         : curl_.describe(result));
  }

 private:
  using Handle = std::unique_ptr<CURL, decltype(Curl::cleanup)>;
  using HeaderList = std::unique_ptr<curl_slist, decltype(Curl::free_list)>;

  // A handle keeps its connection open, and serves one thread at a time.
  Handle take() {
    const std::scoped_lock lock(mutex_);
    if (idle_.empty()) {
      return {curl_.init(), curl_.cleanup};
    }
    Handle handle = std::move(idle_.back());
    idle_.pop_back();
    return handle;
  }

  void give_back(Handle handle) {
    curl_.reset(handle.get());  // its options point into the request
    const std::scoped_lock lock(mutex_);
    idle_.push_back(std::move(handle));
  }

  CURLcode configure(CURL* handle, const HttpRequest& request, curl_slist* headers,
                     Transfer& transfer) const {
    CURLcode result = CURLE_OK;
    const auto set = [&](CURLoption option, auto value) {
      result = result == CURLE_OK ? curl_.set(handle, option, value) : result;
    };
    const std::string url =
        request.origin + request.path + (request.query.empty() ? "" : "?" + request.query);
    set(CURLOPT_URL, url.c_str());  // copied
    set(CURLOPT_PATH_AS_IS, 1L);    // the signature covers the path
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_CONNECTTIMEOUT, is_impatient_ ? kShortConnectSeconds : kConnectSeconds);
    set(CURLOPT_LOW_SPEED_LIMIT, 1L);
    set(CURLOPT_LOW_SPEED_TIME, is_impatient_ ? kShortSilentSeconds : kSilentSeconds);
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_XFERINFOFUNCTION, &on_progress);
    set(CURLOPT_XFERINFODATA, &is_aborted_);
    set(CURLOPT_TIMEOUT, kRequestSeconds);
    set(CURLOPT_USERAGENT, "ostraka");
    set(CURLOPT_HTTPHEADER, headers);
    set(CURLOPT_ERRORBUFFER, transfer.error.data());
    set(CURLOPT_WRITEFUNCTION, &on_body);
    set(CURLOPT_WRITEDATA, &transfer);
    set(CURLOPT_HEADERFUNCTION, &on_header);
    set(CURLOPT_HEADERDATA, &transfer);
    if (request.bypasses_proxy) {
      set(CURLOPT_PROXY, "");
    }
    if (!ca_bundle_.empty()) {
      set(CURLOPT_CAINFO, ca_bundle_.c_str());
    }
    if (request.method == "PUT" || request.method == "POST") {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
      // With a null pointer, libcurl would read the body from standard input.
      set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    }
    set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
    return result;
  }

  const Curl curl_;
  const std::string ca_bundle_;
  const bool is_impatient_;
  std::atomic<bool> is_aborted_ = false;
  std::mutex mutex_;
  std::vector<Handle> idle_;
};

}  // namespace

base::Result<std::unique_ptr<HttpClient>> make_curl_client(std::string ca_bundle, StoreUse use) {
  static const std::optional<Curl> kCurl = load_curl();
  if (!kCurl.has_value()) {
    return base::fail(base::ErrorCode::unsupported,
                      "S3 needs libcurl.so.4, which cannot be loaded: install libcurl4");
  }
  return std::make_unique<CurlClient>(*kCurl, std::move(ca_bundle), use);
}

}  // namespace ostraka::object_store
