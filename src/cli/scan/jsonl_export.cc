#include "cli/scan/jsonl_export.h"

#include "cli/migrate/dump/dump_file.h"
#include "cli/terminal/progress.h"
#include "cli/terminal/report.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace ostraka::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::milliseconds kExportPollInterval{100};
// Spark and Hive skip files whose names begin with an underscore.
constexpr const char* kExportManifest = "_manifest.json";

std::unexpected<base::Error> export_io_error(const std::string& path, const char* what) {
  return base::fail(base::ErrorCode::io_error,
                    fmt::format("{}: {}: {}", path, what, std::strerror(errno)));
}

std::string part_file_name(std::size_t part) { return fmt::format("part-{:05}.jsonl", part); }

std::string json_number(std::optional<std::int64_t> number) {
  return number.has_value() ? std::to_string(*number) : "null";
}

class JsonlExport {
 public:
  JsonlExport(const ScanRequest& request, ScanPlan plan, fs::path staging)
      : request_(request),
        plan_(std::move(plan)),
        staging_(std::move(staging)),
        parts_(plan_.tokens.size()) {}

  // Writes all files, with their final names, in the staging directory.
  base::Status write() {
    {
      std::vector<std::jthread> workers;
      workers.reserve(parts_.size());
      for (std::size_t part = 0; part < parts_.size(); ++part) {
        workers.emplace_back([this, part] { finish_part(write_part(part)); });
      }
      supervise();
    }
    release();
    if (failure_.has_value()) {
      return std::unexpected(*failure_);
    }
    for (Part& part : parts_) {
      OSTRAKA_TRY(part.file.keep());
    }
    OSTRAKA_ASSIGN(migrate::DumpFile file, migrate::DumpFile::make(staging_ / kExportManifest));
    OSTRAKA_TRY(file.write(manifest()));
    return file.keep();
  }

  [[nodiscard]] std::string amount() const {
    return fmt::format("{} keys, {:.1f} MB", keys_.load(), static_cast<double>(bytes_) / 1e6);
  }

 private:
  // Belongs to its worker until that has been joined.
  struct Part {
    migrate::DumpFile file;
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;
  };

  // Spreads the workers over the endpoints.
  [[nodiscard]] ScanClient client_for(std::size_t part) const {
    ScanClient::Options options = request_.cluster;
    options.first_server += part;
    options.is_cancelled = &is_cancelled_;
    return ScanClient(std::move(options));
  }

  base::Status write_part(std::size_t number) {
    Part& part = parts_[number];
    OSTRAKA_ASSIGN(part.file, migrate::DumpFile::make(staging_ / part_file_name(number)));
    return client_for(number).read(plan_.tokens[number], [this, &part](const ScannedLines& lines) {
      part.keys += lines.keys;
      part.bytes += lines.text.size();
      keys_ += lines.keys;
      bytes_ += lines.text.size();
      return part.file.write(lines.text);
    });
  }

  void finish_part(const base::Status& status) {
    const std::scoped_lock lock(mutex_);
    if (!status.has_value() && !failure_.has_value()) {
      failure_ = status.error();
      is_cancelled_ = true;
    }
    ++finished_;
    has_finished_.notify_one();
  }

  // Returns the number of finished parts, when all are finished or after the poll interval.
  std::size_t await_parts() {
    std::unique_lock lock(mutex_);
    has_finished_.wait_for(lock, kExportPollInterval,
                           [this] { return finished_ == parts_.size(); });
    return finished_;
  }

  // Shows progress and renews the lease until all workers have ended.
  void supervise() {
    console::Progress progress;
    ScanClient renewer = client_for(0);
    const std::chrono::milliseconds interval(request_.lease_ms / 3);
    auto renewal_due = std::chrono::steady_clock::now() + interval;
    for (std::size_t done = await_parts(); done < parts_.size(); done = await_parts()) {
      if (progress.is_due()) {
        progress.show(fmt::format("{}; {} of {} parts done", amount(), done, parts_.size()));
      }
      if (const auto now = std::chrono::steady_clock::now(); now >= renewal_due) {
        // If a failed renewal matters, the workers fail with SCANEXPIRED.
        static_cast<void>(renewer.renew(plan_.tokens.front(), request_.lease_ms));
        renewal_due = now + interval;
      }
    }
    progress.end();
  }

  // Tries each endpoint once. If that fails, the lease ends by itself.
  void release() const {
    ScanClient::Options options = request_.cluster;
    options.wait_timeout = {};
    static_cast<void>(ScanClient(std::move(options)).renew(plan_.tokens.front(), 0));
  }

  [[nodiscard]] std::string manifest() const {
    std::string files;
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      files += fmt::format(R"({}{{"name":"{}","keys":{},"bytes":{}}})", i == 0 ? "" : ",",
                           part_file_name(i), parts_[i].keys, parts_[i].bytes);
    }
    return fmt::format(R"({{"version":1,"format":"jsonl","database":{},"snapshot":{},)"
                       R"("timestamp_us":{},"revision":{},"keys":{},"files":[{}]}})"
                       "\n",
                       request_.database, plan_.timestamp.has_value(), json_number(plan_.timestamp),
                       json_number(plan_.revision), keys_.load(), files);
  }

  const ScanRequest& request_;
  const ScanPlan plan_;
  const fs::path staging_;
  std::vector<Part> parts_;
  std::atomic<std::uint64_t> keys_ = 0;
  std::atomic<std::uint64_t> bytes_ = 0;
  std::atomic<bool> is_cancelled_ = false;
  std::mutex mutex_;  // guards the members below
  std::condition_variable has_finished_;
  std::size_t finished_ = 0;
  std::optional<base::Error> failure_;  // the first
};

base::Status publish_export(const fs::path& staging, const fs::path& target) {
  if (std::rename(staging.c_str(), target.c_str()) != 0) {
    return export_io_error(target, "cannot be created");
  }
  const int parent = ::open(target.parent_path().c_str(), O_RDONLY | O_CLOEXEC);
  if (parent < 0) {
    return export_io_error(target.parent_path(), "cannot be opened");
  }
  const base::Status synced =
      ::fsync(parent) == 0 ? base::Status() : export_io_error(target, "cannot be synced");
  ::close(parent);
  return synced;
}

// Returns the summary for the user.
base::Result<std::string> export_through(const ScanRequest& request, const fs::path& staging,
                                         const fs::path& target) {
  OSTRAKA_ASSIGN(
      const ScanPlan plan,
      ScanClient(request.cluster).plan(request.database, request.parts, request.lease_ms));
  JsonlExport run(request, plan, staging);
  OSTRAKA_TRY(run.write());
  OSTRAKA_TRY(publish_export(staging, target));
  return fmt::format("{} of database {} {}", run.amount(), request.database,
                     describe_snapshot(plan));
}

}  // namespace

int export_json_lines(const ScanRequest& request, const std::string& directory) {
  std::error_code unused;
  fs::path target = fs::absolute(directory, unused).lexically_normal();
  target = target.has_filename() ? target : target.parent_path();
  // Even an empty directory is refused: a mount point would fail the rename, after all the work.
  if (target.empty() || fs::exists(fs::symlink_status(target, unused))) {
    console::print_error(fmt::format(
        "'{}' already exists or is no valid name: name a directory for the export to create",
        directory));
    return console::kExitUsage;
  }
  std::string staging = target.string() + ".unfinished-XXXXXX";
  if (::mkdtemp(staging.data()) == nullptr) {
    return report_scan_error(export_io_error(directory, "cannot be created").error());
  }
  const base::Result<std::string> summary = export_through(request, staging, target);
  if (!summary.has_value()) {
    fs::remove_all(staging, unused);
    return report_scan_error(summary.error(), "the export failed: ");
  }
  fmt::print("{}: {}\n", directory, *summary);
  return console::kExitOk;
}

}  // namespace ostraka::cli
