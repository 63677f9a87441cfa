#include "cli/store/store_url.h"

#include "cli/commands.h"
#include "platform/encryption/encrypted_store.h"
#include "platform/encryption/key_file.h"
#include "platform/file/posix_file_system.h"
#include "platform/object_store/files/object_files.h"
#include "platform/object_store/folder_store.h"
#include "platform/object_store/s3/s3_store.h"
#include "storage/tables/encrypted_url.h"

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
                                                                 object_store::StoreUse use) {
  if (url.starts_with("s3://")) {
    return object_store::open_s3_store(url, use);
  }
  if (url.starts_with(kFileScheme)) {
    return object_store::open_folder_store(url.substr(kFileScheme.size()));
  }
  OSTRAKA_ASSIGN(std::optional<chunk_store::Options> chunks, chunk_store_options(url));
  if (!chunks.has_value()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "the URL of a store begins with s3://, ostraka://, ostrakas:// or file://");
  }
  if (use == object_store::StoreUse::tables) {
    chunks->retry_limit = base::Duration::seconds(2);
    chunks->reply_limit = base::Duration::seconds(5);
  }
  return chunk_store::make_chunk_store(*std::move(chunks));
}

base::Result<encryption::MasterKeys> read_store_keys(const std::vector<std::string>& key_files) {
  encryption::MasterKeys all;
  for (const std::string& path : key_files) {
    const auto masters = encryption::read_key_file(path);
    if (!masters.has_value()) {
      return base::fail(base::ErrorCode::unauthenticated,
                        "--store-key-file " + path + ": " + masters.error().context);
    }
    all.keys.insert(all.keys.end(), masters->keys.begin(), masters->keys.end());
  }
  return all;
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
  if (tables::is_encrypted_url(url)) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "'encrypted+' is only for the stores of shared storage; omit it here");
  }
  return open_store_with(url, object_store::StoreUse::backups);
}

tables::OpenStore store_opener_for_node(std::vector<std::string> key_files) {
  return [key_files = std::move(key_files)](
             const std::string& url) -> base::Result<std::shared_ptr<port::ObjectStore>> {
    OSTRAKA_ASSIGN(std::shared_ptr<port::ObjectStore> stored,
                   open_store_with(tables::underlying_url(url), object_store::StoreUse::tables));
    if (!tables::is_encrypted_url(url)) {
      return stored;
    }
    if (key_files.empty()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        "the store is encrypted; specify its key file with --store-key-file");
    }
    return encryption::make_encrypted_store(std::move(stored),
                                            [key_files] { return read_store_keys(key_files); });
  };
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
