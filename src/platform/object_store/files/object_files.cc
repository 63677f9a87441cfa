#include "platform/object_store/files/object_files.h"

#include "platform/object_store/files/read_ahead.h"
#include "platform/object_store/files/writer_lock.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <stop_token>
#include <thread>
#include <utility>

namespace ostraka::object_store {
namespace {

constexpr std::string_view kTemporarySuffix = ".new";
constexpr const char* kLockFreePrefix = "PIN.";
// A file of a backup has at most 2 GiB of rows, and one more block of 1 GiB.
constexpr std::uint64_t kNewFileBytesMax = std::uint64_t{4} << 30;

std::unexpected<base::Error> not_for_objects(const std::string& path) {
  return base::fail(base::ErrorCode::unsupported,
                    path + ": an object is written once and in order");
}

std::string random_holder() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}", random(), random(), random());
}

class StoredFile final : public port::File {
 public:
  StoredFile(ReadAhead& reads, std::string path, std::uint64_t bytes)
      : reads_(reads), path_(std::move(path)), bytes_(bytes) {}

  base::Result<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override {
    base::Result<std::size_t> count = reads_.read(path_, offset, out);
    if (!count.has_value() && count.error().code != base::ErrorCode::not_found &&
        count.error().code != base::ErrorCode::corruption &&
        count.error().code != base::ErrorCode::deadline_exceeded) {
      count.error().code = base::ErrorCode::permission_denied;
    }
    return count;
  }
  base::Status write_at(std::uint64_t, std::span<const base::ByteView>) override {
    return not_for_objects(path_);
  }
  base::Status sync() override {
    reads_.forget(path_);
    return {};
  }
  base::Status preallocate(std::uint64_t) override { return not_for_objects(path_); }
  base::Status truncate(std::uint64_t) override { return not_for_objects(path_); }
  base::Result<std::uint64_t> size() override { return bytes_; }

 private:
  ReadAhead& reads_;
  const std::string path_;
  const std::uint64_t bytes_;
};

class NewFile final : public port::File {
 public:
  using Upload = std::function<base::Status(base::ByteView)>;
  NewFile(std::string path, Upload upload) : path_(std::move(path)), upload_(std::move(upload)) {}

  base::Result<std::size_t> read_at(std::uint64_t offset, std::span<char> out) override {
    return bytes_.copy(out.data(), out.size(), std::min<std::uint64_t>(offset, bytes_.size()));
  }
  base::Status write_at(std::uint64_t offset, std::span<const base::ByteView> pieces) override {
    if (offset != bytes_.size()) {
      return not_for_objects(path_);
    }
    for (const base::ByteView piece : pieces) {
      if (bytes_.size() + piece.size() > kNewFileBytesMax) {
        return base::fail(base::ErrorCode::too_large, path_ + " would be larger than 4 GiB");
      }
      bytes_ += piece;
    }
    return {};
  }
  base::Status sync() override { return upload_(bytes_); }
  base::Status preallocate(std::uint64_t) override { return not_for_objects(path_); }
  base::Status truncate(std::uint64_t bytes) override {
    if (bytes > bytes_.size()) {
      return not_for_objects(path_);
    }
    bytes_.resize(bytes);
    return {};
  }
  base::Result<std::uint64_t> size() override { return bytes_.size(); }

 private:
  const std::string path_;
  const Upload upload_;
  std::string bytes_;
};

// Fails at once after the store has been unavailable. A caller that goes on to its next file would
// otherwise wait for all retries again, thousands of times.
class FailFastStore final : public port::ObjectStore {
 public:
  explicit FailFastStore(port::ObjectStore& store) : store_(store) {}

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    return call([&] { return store_.put(key, data, mode); });
  }
  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    return call([&] { return store_.get(key, offset, length); });
  }
  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    return call([&] { return store_.list(prefix, token); });
  }
  base::Status remove(const std::string& key) override {
    return call([&] { return store_.remove(key); });
  }
  [[nodiscard]] std::string url() const override { return store_.url(); }

  [[nodiscard]] bool has_failed() const { return !available_.has_value(); }

  template <typename Request>
  std::invoke_result_t<Request> call(const Request& request) {
    OSTRAKA_TRY(available_);
    auto result = request();
    if (!result.has_value() && result.error().code == base::ErrorCode::deadline_exceeded) {
      available_ = std::unexpected(result.error());
    }
    return result;
  }

 private:
  port::ObjectStore& store_;
  base::Status available_;
};

class ObjectFiles final : public port::FileSystem {
 public:
  ObjectFiles(std::shared_ptr<port::ObjectStore> store, ObjectFilesOptions options)
      : owned_(std::move(store)), options_(std::move(options)) {}
  ObjectFiles(const ObjectFiles&) = delete;
  ObjectFiles& operator=(const ObjectFiles&) = delete;
  ~ObjectFiles() override {
    renewer_ = {};  // joins, so that no renewal follows the release
    if (!store_.has_failed()) {
      lock_.release();
    }
  }

  base::Status load() {
    reads_.clear();
    OSTRAKA_ASSIGN(sizes_, port::list_objects(store_, ""));
    return {};
  }

  base::Result<std::unique_ptr<port::File>> open(const std::string& path,
                                                 port::OpenMode mode) override {
    const auto stored = sizes_.find(path);
    if (mode == port::OpenMode::read_only) {
      if (stored == sizes_.end()) {
        return missing(path);
      }
      return std::make_unique<StoredFile>(reads_, path, stored->second);
    }
    if (path.ends_with(kTemporarySuffix)) {
      return std::make_unique<NewFile>(path, [this, path](base::ByteView bytes) {
        temporary_[path] = bytes;
        return base::Status();
      });
    }
    if (mode != port::OpenMode::create_new) {
      return not_for_objects(path);
    }
    if (stored != sizes_.end()) {
      return base::fail(base::ErrorCode::already_exists, root() + "/" + path + " already exists");
    }
    return std::make_unique<NewFile>(
        path, [this, path](base::ByteView bytes) { return upload(path, bytes); });
  }

  base::Result<bool> exists(const std::string& path) override {
    return sizes_.contains(path) || is_folder(path);
  }

  base::Result<std::vector<std::string>> list(const std::string& folder) override {
    if (!is_folder(folder)) {
      return missing(folder);
    }
    const std::string prefix = folder == "." ? "" : folder + "/";
    std::set<std::string> names;
    const auto add = [&](const std::string& path) {
      names.insert(path.substr(prefix.size(), path.find('/', prefix.size()) - prefix.size()));
    };
    for (auto at = sizes_.lower_bound(prefix); at != sizes_.end() && at->first.starts_with(prefix);
         ++at) {
      add(at->first);
    }
    for (const std::string& made : made_folders_) {
      if (made.starts_with(prefix)) {
        add(made);
      }
    }
    return std::vector(names.begin(), names.end());
  }

  base::Status make_directory(const std::string& path) override {
    made_folders_.insert(path);
    return {};
  }

  base::Status rename(const std::string& from, const std::string& to) override {
    const auto file = temporary_.extract(from);
    return file.empty() ? not_for_objects(from) : upload(to, file.mapped());
  }

  base::Status remove(const std::string& path) override {
    if (!sizes_.contains(path)) {
      return missing(path);
    }
    OSTRAKA_ASSIGN(port::ObjectStore* const store, store_to_change(path));
    OSTRAKA_TRY(store->remove(path));
    sizes_.erase(path);
    reads_.forget(path);
    return {};
  }

  base::Status remove_tree(const std::string& path) override {
    for (const std::string& name : list(path).value_or(std::vector<std::string>())) {
      OSTRAKA_TRY(remove_tree(path + "/" + name));
    }
    made_folders_.erase(path);
    return sizes_.contains(path) ? remove(path) : base::Status();
  }

  base::Status sync_directory(const std::string& /*folder*/) override { return {}; }

  base::Status lock() override {
    if (is_locked_) {
      OSTRAKA_ASSIGN(port::ObjectSizes pins, port::list_objects(store_, kLockFreePrefix));
      std::erase_if(sizes_,
                    [](const auto& each) { return each.first.starts_with(kLockFreePrefix); });
      sizes_.merge(pins);
      return {};
    }
    OSTRAKA_TRY(store_.call([this] { return lock_.acquire(options_.wait); }));
    if (options_.renews_lock) {
      renewer_ = std::jthread([this](const std::stop_token& stop) { keep_renewing(stop); });
    }
    OSTRAKA_TRY(load());  // the last holder may have written since the first listing
    is_locked_ = true;
    return {};
  }

  base::Result<std::uint64_t> free_bytes() override { return UINT64_MAX; }
  [[nodiscard]] std::string root() const override { return store_.url(); }

 private:
  [[nodiscard]] std::unexpected<base::Error> missing(const std::string& path) const {
    return base::fail(base::ErrorCode::not_found, root() + "/" + path + " does not exist");
  }

  [[nodiscard]] bool is_folder(const std::string& path) const {
    const auto first = sizes_.lower_bound(path + "/");
    return path == "." || made_folders_.contains(path) ||
           (first != sizes_.end() && first->first.starts_with(path + "/"));
  }

  base::Result<port::ObjectStore*> store_to_change(const std::string& path) {
    if (path.starts_with(kLockFreePrefix)) {
      return owned_.get();  // a store that fails writes may still serve reads
    }
    if (!is_locked_) {
      return base::fail(base::ErrorCode::lock_not_held, root() + " is not locked for writing");
    }
    OSTRAKA_TRY(store_.call([this] { return lock_.check(); }));
    return &store_;
  }

  base::Status upload(const std::string& path, base::ByteView bytes) {
    OSTRAKA_ASSIGN(port::ObjectStore* const store, store_to_change(path));
    reads_.forget(path);
    OSTRAKA_TRY(store->put(
        path, bytes, sizes_.contains(path) ? port::PutMode::replace : port::PutMode::create_new));
    sizes_[path] = bytes.size();
    return {};
  }

  void keep_renewing(const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any never_notified;
    std::unique_lock guard(mutex);
    const std::chrono::milliseconds interval(kLockRenewal.as_milliseconds());
    while (!never_notified.wait_for(guard, stop, interval, [&] { return stop.stop_requested(); })) {
      static_cast<void>(lock_.renew());  // if the lock is lost, the next write fails
    }
  }

  const std::shared_ptr<port::ObjectStore> owned_;
  const ObjectFilesOptions options_;
  FailFastStore store_{*owned_};
  ReadAhead reads_{store_};
  WriterLock lock_{*owned_, random_holder()};
  port::ObjectSizes sizes_;
  std::set<std::string> made_folders_;
  std::map<std::string, std::string> temporary_;
  bool is_locked_ = false;
  std::jthread renewer_;
};

}  // namespace

base::Result<std::unique_ptr<port::FileSystem>> open_object_files(
    std::shared_ptr<port::ObjectStore> store, ObjectFilesOptions options) {
  auto files = std::make_unique<ObjectFiles>(std::move(store), std::move(options));
  OSTRAKA_TRY(files->load());
  return files;
}

}  // namespace ostraka::object_store
