#include "cli/store/store_url.h"

#include "cli/commands.h"
#include "platform/file/posix_file_system.h"
#include "platform/object_store/files/object_files.h"
#include "platform/object_store/folder_store.h"
#include "platform/object_store/s3/s3_store.h"

#include <chrono>
#include <cstdlib>
#include <thread>
#include <utility>

namespace ostraka::cli {
namespace {

constexpr std::string_view kFileScheme = "file://";

std::string store_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

base::Result<std::shared_ptr<const tls::Credentials>> store_tls_credentials() {
  OSTRAKA_ASSIGN(
      tls::Credentials loaded,
      tls::Credentials::load(
          {.certificate = {.flag = "cert", .path = store_variable("OSTRAKA_STORE_CERT")},
           .key = {.flag = "key", .path = store_variable("OSTRAKA_STORE_KEY")},
           .ca_certificates = {.flag = "cacert", .path = store_variable("OSTRAKA_STORE_CACERT")}}));
  return std::make_shared<const tls::Credentials>(std::move(loaded));
}

base::Result<std::unique_ptr<port::ObjectStore>> open_store_with(const std::string& url,
                                                                 object_store::S3User user) {
  if (url.starts_with("s3://")) {
    return object_store::open_s3_store(url, user);
  }
  if (url.starts_with(kFileScheme)) {
    return object_store::open_folder_store(url.substr(kFileScheme.size()));
  }
  OSTRAKA_ASSIGN(std::optional<chunk_store::Options> chunks, chunk_store_options(url));
  if (!chunks.has_value()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the URL of a store begins with s3://, ostraka://, ostrakas:// or file://");
  }
  if (user == object_store::S3User::node) {
    chunks->retry_limit = base::Duration::seconds(2);
    chunks->reply_limit = base::Duration::seconds(5);
  }
  return chunk_store::make_chunk_store(*std::move(chunks));
}

}  // namespace

base::Result<std::optional<chunk_store::Options>> chunk_store_options(const std::string& url) {
  const bool uses_tls = url.starts_with("ostrakas://");
  if (!uses_tls && !url.starts_with("ostraka://")) {
    return std::nullopt;
  }
  OSTRAKA_ASSIGN(chunk_store::Options options, chunk_store::parse_url(url));
  std::shared_ptr<const tls::Credentials> credentials;
  if (uses_tls) {
    OSTRAKA_ASSIGN(credentials, store_tls_credentials());
  }
  for (client::RedisServer& server : options.servers) {
    server.user = store_variable("OSTRAKA_STORE_USER");
    server.password = store_variable("OSTRAKA_STORE_PASSWORD");
    server.tls = credentials;
  }
  return options;
}

base::Result<std::unique_ptr<port::ObjectStore>> open_store(const std::string& url) {
  return open_store_with(url, object_store::S3User::tool);
}

base::Result<std::shared_ptr<port::ObjectStore>> open_store_for_node(const std::string& url) {
  return open_store_with(url, object_store::S3User::node);
}

// A directory always uses the file system's lock, also if it is named by a URL.
std::optional<std::string> directory_of(const std::string& location) {
  if (location.starts_with(kFileScheme)) {
    return location.substr(kFileScheme.size());
  }
  const std::size_t scheme_end = location.find("://");
  const bool is_url = scheme_end != std::string::npos && location.find('/') > scheme_end;
  return is_url ? std::nullopt : std::optional(location);
}

base::Result<std::unique_ptr<port::FileSystem>> open_location(const std::string& location) {
  if (const std::optional<std::string> directory = directory_of(location)) {
    return file::open_file_system(*directory);
  }
  OSTRAKA_ASSIGN(std::unique_ptr<port::ObjectStore> store, open_store(location));
  auto wait = [url = store->url(), has_told = false](base::Duration time) mutable {
    if (!std::exchange(has_told, true)) {
      print_error(url + " is locked: waiting up to 20 s to see whether its writer is alive");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(time.as_milliseconds()));
  };
  return object_store::open_object_files(std::move(store), {.wait = std::move(wait)});
}

}  // namespace ostraka::cli
