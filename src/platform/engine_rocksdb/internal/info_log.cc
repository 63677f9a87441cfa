#include "platform/engine_rocksdb/internal/info_log.h"

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstddef>
#include <cstdio>
#include <ctime>
#include <mutex>
#include <string_view>
#include <tuple>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

constexpr std::size_t kFileBytesMax = std::size_t{1} << 20;
constexpr std::size_t kMessageBytesMax = 2048;  // longer messages are truncated

class InfoLog final : public rocksdb::Logger {
 public:
  InfoLog(std::string path, std::shared_ptr<const port::FileCiphers> ciphers)
      : Logger(rocksdb::WARN_LEVEL), path_(std::move(path)), ciphers_(std::move(ciphers)) {
    open();
  }
  InfoLog(const InfoLog&) = delete;
  InfoLog& operator=(const InfoLog&) = delete;
  ~InfoLog() override { close(); }

  using Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    std::array<char, kMessageBytesMax> line;
    const std::time_t now = std::time(nullptr);
    std::tm utc{};
    std::size_t size = 0;
    if (gmtime_r(&now, &utc) != nullptr) {
      size = std::strftime(line.data(), line.size(), "%Y-%m-%dT%H:%M:%SZ ", &utc);
    }
    const std::size_t room = line.size() - size - 1;  // one byte for the newline
    const int wanted = std::vsnprintf(&line[size], room, format, arguments);
    if (wanted < 0) {
      return;
    }
    size += std::min(static_cast<std::size_t>(wanted), room - 1);
    line[size++] = '\n';
    write({line.data(), size});
  }
  [[nodiscard]] std::size_t GetLogFileSize() const override {
    const std::scoped_lock lock(mutex_);
    return size_;
  }

 private:
  void write(std::string_view line) {
    const std::scoped_lock lock(mutex_);
    if (size_ + line.size() > kFileBytesMax) {
      rotate();
    }
    if (file_ == nullptr) {
      return;
    }
    if (ciphers_ == nullptr) {
      append(line);
    } else {
      append_encrypted(std::string(line));
    }
  }
  void rotate() {
    close();
    // If this fails the file keeps growing, and the next message retries.
    std::ignore = std::rename(path_.c_str(), (path_ + ".old").c_str());
    open();
  }
  void append_encrypted(std::string line) {
    // The keystream of an earlier process's file must not be continued.
    if (stream_.cipher == nullptr && size_ > 0) {
      rotate();
    }
    if (stream_.cipher == nullptr) {
      if (file_ == nullptr || size_ > 0) {
        return;
      }
      stream_ = ciphers_->new_stream();
    }
    const std::string_view header = stream_.header;
    append(header.substr(std::min(size_, header.size())));
    if (size_ >= header.size()) {
      stream_.cipher->apply(size_ - header.size(), line, line.data());
      append(line);
    }
  }
  void append(std::string_view line) {
    // Unbuffered; on a full disk the message is lost.
    size_ += std::fwrite(line.data(), 1, line.size(), file_);
    std::clearerr(file_);
  }
  void open() {
    file_ = std::fopen(path_.c_str(), "ae");
    size_ = 0;
    stream_ = {};
    if (file_ == nullptr) {
      return;
    }
    std::setvbuf(file_, nullptr, _IONBF, 0);
    if (std::fseek(file_, 0, SEEK_END) == 0 && std::ftell(file_) > 0) {
      size_ = static_cast<std::size_t>(std::ftell(file_));
    }
  }
  void close() {
    if (file_ != nullptr) {
      std::ignore = std::fclose(std::exchange(file_, nullptr));
    }
  }

  const std::string path_;
  const std::shared_ptr<const port::FileCiphers> ciphers_;
  port::FileCiphers::NewFile stream_ = {};  // of the file, once this object has written to it
  mutable std::mutex mutex_;
  std::FILE* file_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> make_info_log(std::string path,
                                               std::shared_ptr<const port::FileCiphers> ciphers) {
  return std::make_shared<InfoLog>(std::move(path), std::move(ciphers));
}

}  // namespace ostraka::engine_rocksdb
