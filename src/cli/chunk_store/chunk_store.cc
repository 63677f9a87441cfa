#include "cli/chunk_store/chunk_store.h"

#include "base/assert.h"
#include "cli/chunk_store/connections.h"
#include "cli/chunk_store/scripts.h"
#include "cli/client/endpoint_list.h"
#include "port/chunk_store_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <random>
#include <utility>

namespace ostraka::chunk_store {
namespace {

constexpr std::size_t kChunkBytes = std::size_t{512} << 10;
constexpr std::uint64_t kChunksInFlight = 8;
constexpr std::uint64_t kObjectBytesMax = std::uint64_t{64} << 30;
constexpr std::string_view kUploadSeconds = "21600";
constexpr std::size_t kIndexPageObjects = 1000;
// A read starts again if its object is replaced meanwhile.
constexpr int kReadAttemptsMax = 10;

struct Upload {
  std::string id;
  std::uint64_t bytes = 0;

  [[nodiscard]] std::string text() const { return fmt::format("{} {}", id, bytes); }
  [[nodiscard]] std::uint64_t chunks() const { return (bytes + kChunkBytes - 1) / kChunkBytes; }
  [[nodiscard]] std::string chunk_key(std::uint64_t number) const {
    return fmt::format("chunk:{}:{}", id, number);
  }
  friend bool operator==(const Upload&, const Upload&) = default;
};

Upload new_upload(std::uint64_t bytes) {
  std::random_device random;
  return {fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random()), bytes};
}

class ChunkStore final : public port::ObjectStore {
 public:
  explicit ChunkStore(Options options) : options_(std::move(options)) {}

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    OSTRAKA_TRY(port::check_object_key(key));
    if (data.size() > kObjectBytesMax) {
      return base::fail(base::ErrorCode::too_large, url_of(key) + " would exceed 64 GiB");
    }
    const Upload upload = new_upload(data.size());
    OSTRAKA_TRY(cluster_.call(
        {"EVAL", kBeginScript, "2", kIndexKey, kUploadsKey, upload.text(), kUploadSeconds}));
    for (std::uint64_t next = 0; next < upload.chunks();) {
      Pipeline writes;
      for (; next < upload.chunks() && writes.count() < kChunksInFlight; ++next) {
        writes.add({"SET", upload.chunk_key(next), data.substr(next * kChunkBytes, kChunkBytes)});
      }
      OSTRAKA_TRY(cluster_.call(writes));
    }
    OSTRAKA_ASSIGN(
        const client::Reply outcome,
        cluster_.call({"EVAL", kPublishScript, "2", kIndexKey, kUploadsKey, options_.prefix + key,
                       upload.text(), mode == port::PutMode::replace ? "replace" : "create"}));
    static_cast<void>(collect_garbage());  // the next put or removal tries again
    if (outcome.text == "exists") {
      return base::fail(base::ErrorCode::already_exists, url_of(key) + " already exists");
    }
    return outcome.text == "stored"
               ? base::Status()
               : base::fail(base::ErrorCode::io_error,
                            url_of(key) + " took too long to upload, or was replaced at once");
  }

  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    OSTRAKA_ASSERT(length > 0, "port::ObjectStore requires it");
    std::optional<Upload> incomplete;
    for (int attempt = 0; attempt < kReadAttemptsMax; ++attempt) {
      OSTRAKA_ASSIGN(const std::optional<Upload> upload, find(key));
      if (!upload.has_value()) {
        return base::fail(base::ErrorCode::not_found, url_of(key) + " does not exist");
      }
      if (upload == incomplete) {
        return base::fail(base::ErrorCode::corruption, url_of(key) + " has lost a chunk");
      }
      const std::uint64_t begin = std::min(offset, upload->bytes);
      const std::uint64_t wanted = std::min<std::uint64_t>(length, upload->bytes - begin);
      OSTRAKA_ASSIGN(std::string data, read_chunks(*upload, begin, begin + wanted));
      if (data.size() == wanted) {
        return data;
      }
      incomplete = upload;
    }
    return base::fail(base::ErrorCode::io_error, url_of(key) + " is replaced too often to be read");
  }

  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    const std::string first = options_.prefix + prefix;
    // A key has no control character, so "KEY\n" follows the key's entry and precedes all others.
    const std::string lower = token.empty() ? first : options_.prefix + token + "\n";
    OSTRAKA_ASSIGN(const client::Reply entries,
                   cluster_.call({"ZRANGEBYLEX", kIndexKey, "[" + lower, "+", "LIMIT", "0",
                                  std::to_string(kIndexPageObjects)}));
    port::ObjectPage page;
    for (const client::Reply& entry : entries.items) {
      const std::string key = entry.text.substr(0, entry.text.find('\t'));
      if (!key.starts_with(first)) {
        break;
      }
      OSTRAKA_ASSIGN(const Upload upload, parse_upload(entry.text));
      page.objects.push_back({key.substr(options_.prefix.size()), upload.bytes});
    }
    page.next = page.objects.size() == kIndexPageObjects ? page.objects.back().key : "";
    return page;
  }

  base::Status remove(const std::string& key) override {
    OSTRAKA_ASSIGN(const std::optional<Upload> upload, find(key));
    if (upload.has_value()) {
      OSTRAKA_TRY(cluster_.call({"EVAL", kRemoveScript, "2", kIndexKey, kUploadsKey,
                                 options_.prefix + key, upload->text()}));
      static_cast<void>(collect_garbage());  // as in put()
    }
    return {};
  }

  [[nodiscard]] std::string url() const override { return options_.url; }

 private:
  [[nodiscard]] std::string url_of(const std::string& key) const { return url() + "/" + key; }

  // `text` is an upload, or an entry of the index that ends with one.
  [[nodiscard]] base::Result<Upload> parse_upload(std::string_view text) const {
    text.remove_prefix(text.find('\t') + 1);
    Upload upload{.id = std::string(text.substr(0, text.find(' ')))};
    const std::string_view size = text.substr(std::min(upload.id.size() + 1, text.size()));
    static_cast<void>(std::from_chars(size.begin(), size.end(), upload.bytes));  // compared below
    if (upload.text() != text || upload.bytes > kObjectBytesMax) {
      return base::fail(base::ErrorCode::corruption, url() + " has a damaged index");
    }
    return upload;
  }

  base::Result<std::optional<Upload>> find(const std::string& key) {
    OSTRAKA_TRY(port::check_object_key(key));
    const std::string name = options_.prefix + key;
    OSTRAKA_ASSIGN(const client::Reply entries,
                   cluster_.call({"ZRANGEBYLEX", kIndexKey, "[" + name + "\t", "(" + name + "\n"}));
    if (entries.items.empty()) {
      return std::nullopt;
    }
    return parse_upload(entries.items.front().text);
  }

  // Returns fewer bytes if a chunk is missing.
  base::Result<std::string> read_chunks(const Upload& upload, std::uint64_t begin,
                                        std::uint64_t end) {
    std::string data;
    while (begin < end) {
      Pipeline reads;
      while (begin < end && reads.count() < kChunksInFlight) {
        const std::uint64_t from = begin % kChunkBytes;
        const std::uint64_t count = std::min(kChunkBytes - from, end - begin);
        reads.add({"GETRANGE", upload.chunk_key(begin / kChunkBytes), std::to_string(from),
                   std::to_string(from + count - 1)});
        begin += count;
      }
      OSTRAKA_ASSIGN(const std::vector<client::Reply> pieces, cluster_.call(reads));
      for (const client::Reply& piece : pieces) {
        data += piece.text;
      }
    }
    return data;
  }

  base::Status collect_garbage() {
    constexpr std::size_t kDeletionsInFlight = 256;
    OSTRAKA_ASSIGN(const client::Reply garbage,
                   cluster_.call({"EVAL", kClaimScript, "2", kIndexKey, kUploadsKey}));
    for (const client::Reply& entry : garbage.items) {
      OSTRAKA_ASSIGN(const Upload upload, parse_upload(entry.text));
      for (std::uint64_t next = 0; next < upload.chunks();) {
        Pipeline deletions;
        for (; next < upload.chunks() && deletions.count() < kDeletionsInFlight; ++next) {
          deletions.add({"DEL", upload.chunk_key(next)});
        }
        OSTRAKA_TRY(cluster_.call(deletions));
      }
      OSTRAKA_TRY(cluster_.call({"ZREM", kUploadsKey, entry.text}));
    }
    return {};
  }

  const Options options_;
  Connections cluster_{options_};
};

}  // namespace

base::Result<Options> parse_url(std::string_view url) {
  url = url.substr(0, url.find_last_not_of('/') + 1);
  std::string_view rest = url.substr(std::min(url.find("://"), url.size()));
  rest.remove_prefix(std::min<std::size_t>(3, rest.size()));
  const auto next_segment = [&rest] {
    const std::string_view segment = rest.substr(0, rest.find('/'));
    rest.remove_prefix(std::min(segment.size() + 1, rest.size()));
    return std::string(segment);
  };
  const std::string hosts = next_segment();
  Options options{.url = std::string(url), .database = next_segment()};
  // The URL appears in messages and in the web console, so it must not hold a password.
  if (url.contains('@') || options.database.empty() ||
      options.database.find_first_not_of("0123456789") != std::string::npos) {
    return base::fail(base::ErrorCode::invalid_argument,
                      "expected ostraka://HOST:PORT/DATABASE/PREFIX with a database number; set "
                      "the password with OSTRAKA_STORE_PASSWORD");
  }
  OSTRAKA_ASSIGN(const auto endpoints,
                 client::parse_endpoints(hosts, client::PortKind::redis, "the store's address"));
  for (const client::ListedEndpoint& endpoint : endpoints) {
    options.servers.push_back({.address = endpoint.address, .user = {}, .password = {}, .tls = {}});
  }
  if (!rest.empty()) {
    OSTRAKA_TRY(port::check_object_key(rest));
    options.prefix = std::string(rest) + "/";
  }
  return options;
}

std::unique_ptr<port::ObjectStore> make_chunk_store(Options options) {
  OSTRAKA_ASSERT(!options.servers.empty(), "parse_url() has found an address");
  return std::make_unique<ChunkStore>(std::move(options));
}

}  // namespace ostraka::chunk_store
