#include "platform/object_store/folder_store.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace ostraka::object_store {
namespace {

namespace fs = std::filesystem;

// Every page walks the folder, so pages are large.
constexpr std::size_t kFolderPageObjects = 100'000;

class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (is_open()) {
      ::close(number_);
    }
  }
  [[nodiscard]] bool is_open() const { return number_ >= 0; }
  [[nodiscard]] int get() const { return number_; }

 private:
  int number_;
};

std::unexpected<base::Error> system_failure(const fs::path& path, int error = errno) {
  const bool is_denied = error == EACCES || error == EPERM || error == EROFS;
  return base::fail(is_denied ? base::ErrorCode::permission_denied : base::ErrorCode::io_error,
                    fmt::format("{}: {}", path.string(), std::generic_category().message(error)));
}

base::Status sync_folder(const fs::path& path) {
  const Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return folder.is_open() && ::fsync(folder.get()) == 0 ? base::Status() : system_failure(path);
}

base::Status write_and_sync(const Descriptor& file, base::ByteView data, const fs::path& path) {
  while (!data.empty()) {
    const ssize_t written = ::write(file.get(), data.data(), data.size());
    if (written < 0 && errno != EINTR) {
      return system_failure(path);
    }
    data.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return ::fsync(file.get()) == 0 ? base::Status() : system_failure(path);
}

class FolderStore final : public port::ObjectStore {
 public:
  explicit FolderStore(fs::path root) : root_(std::move(root)) {}

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    OSTRAKA_TRY(port::check_object_key(key));
    OSTRAKA_TRY(make_parents(key));
    const fs::path path = root_ / key;
    // No key begins with a dot, so a listing never shows this file.
    std::string temporary = (path.parent_path() / ".upload-XXXXXX").string();
    const Descriptor file(::mkostemp(temporary.data(), O_CLOEXEC));
    if (!file.is_open()) {
      return system_failure(path);
    }
    base::Status status = write_and_sync(file, data, path);
    const bool replaces = mode == port::PutMode::replace;
    if (status.has_value() && (replaces ? std::rename(temporary.c_str(), path.c_str())
                                        : ::link(temporary.c_str(), path.c_str())) != 0) {
      status = errno == EEXIST
                   ? base::fail(base::ErrorCode::already_exists, path.string() + " already exists")
                   : system_failure(path);
    }
    if (!replaces || !status.has_value()) {
      ::unlink(temporary.c_str());
    }
    OSTRAKA_TRY(status);
    return sync_folder(path.parent_path());
  }

  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    OSTRAKA_TRY(port::check_object_key(key));
    const fs::path path = root_ / key;
    const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    struct stat about{};
    if (!file.is_open() || ::fstat(file.get(), &about) != 0) {
      return errno == ENOENT
                 ? base::fail(base::ErrorCode::not_found, path.string() + " does not exist")
                 : system_failure(path);
    }
    const auto size = static_cast<std::uint64_t>(about.st_size);
    std::string data(std::min<std::uint64_t>(length, size - std::min(size, offset)), '\0');
    for (std::size_t done = 0; done < data.size();) {
      const ssize_t count =
          ::pread(file.get(), &data[done], data.size() - done, static_cast<off_t>(offset + done));
      if (count == 0 || (count < 0 && errno != EINTR)) {
        return system_failure(path, count == 0 ? EIO : errno);
      }
      done += static_cast<std::size_t>(std::max<ssize_t>(count, 0));
    }
    return data;
  }

  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    port::ObjectSizes first;  // the lowest keys after the token
    std::error_code error;
    for (fs::recursive_directory_iterator entry(root_, error), end; !error && entry != end;
         entry.increment(error)) {
      const std::string key = entry->path().lexically_relative(root_).string();
      const bool is_valid = port::check_object_key(key).has_value();
      if (!is_valid || !(key.starts_with(prefix) || prefix.starts_with(key + "/"))) {
        entry.disable_recursion_pending();
        continue;
      }
      struct stat about{};
      if (::stat(entry->path().c_str(), &about) != 0 && errno != ENOENT) {  // removed meanwhile
        return system_failure(entry->path());
      }
      if (S_ISREG(about.st_mode) && key.starts_with(prefix) && key > token) {
        first[key] = static_cast<std::uint64_t>(about.st_size);
      }
      if (first.size() > kFolderPageObjects) {
        first.erase(std::prev(first.end()));
      }
    }
    if (error) {
      return system_failure(root_, error.value());
    }
    port::ObjectPage page;
    for (const auto& [key, bytes] : first) {
      page.objects.push_back({key, bytes});
    }
    page.next = first.size() == kFolderPageObjects ? page.objects.back().key : "";
    return page;
  }

  // Empty folders stay, because removing one would race with a put.
  base::Status remove(const std::string& key) override {
    OSTRAKA_TRY(port::check_object_key(key));
    const fs::path path = root_ / key;
    if (::unlink(path.c_str()) != 0) {
      return errno == ENOENT ? base::Status() : system_failure(path);
    }
    return sync_folder(path.parent_path());
  }

  [[nodiscard]] std::string url() const override { return "file://" + root_.string(); }

 private:
  // Also syncs a folder that exists, because the process that created it may not have done so yet.
  [[nodiscard]] base::Status make_parents(const std::string& key) const {
    fs::path folder = root_;
    for (const fs::path& segment : fs::path(key).parent_path()) {
      if (::mkdir((folder / segment).c_str(), S_IRWXU) != 0 && errno != EEXIST) {
        return system_failure(folder / segment);
      }
      OSTRAKA_TRY(sync_folder(folder));
      folder /= segment;
    }
    return {};
  }

  const fs::path root_;
};

}  // namespace

base::Result<std::unique_ptr<port::ObjectStore>> open_folder_store(const std::string& root) {
  std::error_code error;
  fs::path path = fs::canonical(root, error);
  if (error || !fs::is_directory(path, error)) {
    return base::fail(base::ErrorCode::invalid_argument, root + " is not a directory");
  }
  return std::make_unique<FolderStore>(std::move(path));
}

}  // namespace ostraka::object_store
