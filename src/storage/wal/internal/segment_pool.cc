#include "storage/wal/internal/segment_pool.h"

#include "storage/wal/internal/recovery.h"

#include <algorithm>
#include <utility>

namespace ostraka::wal {
namespace {

// The rate of zero-filling a spare that is not needed yet. All members do this at the same time, so
// a quorum cannot hide its effect on log writes.
constexpr std::uint64_t kSpareBytesPerSecond = std::uint64_t{32} << 20;

std::uint64_t round_up(std::uint64_t bytes) {
  return (bytes + codec::kLogSectorBytes - 1) / codec::kLogSectorBytes * codec::kLogSectorBytes;
}

base::Status fill(port::FileSystem& files, const std::string& folder, const StreamFormat& format,
                  SegmentFile& file, base::RateLimit& pace) {
  const std::string unfinished = file.path + std::string(kUnfinishedSuffix);
  OSTRAKA_ASSIGN(file.writer, files.open(unfinished, port::OpenMode::create_new));
  OSTRAKA_TRY(file.writer->preallocate_rate_limited(file.bytes, pace));
  codec::BatchHeader header;
  header.kind = codec::BatchKind::spare;
  header.identity = format.identity;
  header.stream = format.stream;
  std::string bytes(codec::kLogSectorBytes, '\0');
  codec::put_batch_header(header, format.seed({}), bytes);
  const base::ByteView piece = bytes;
  OSTRAKA_TRY(file.writer->write_at(0, {&piece, 1}));
  OSTRAKA_TRY(file.writer->sync());
  // A segment gets its name only at full size, so a shorter file is damaged, not unfinished.
  OSTRAKA_TRY(files.rename(unfinished, file.path));
  return files.sync_directory(folder);
}

struct SpareOrder {
  std::uint64_t number = 0;
  std::uint64_t bytes = 0;
  base::RateLimit pace;
};

// Durably creates a zero-filled file that is marked as a spare.
base::Result<std::shared_ptr<SegmentFile>> make_file(port::FileSystem& files,
                                                     const std::string& folder,
                                                     const StreamFormat& format,
                                                     SpareOrder& order) {
  auto file = std::make_shared<SegmentFile>();
  file->path = folder + "/" + segment_name(order.number);
  file->bytes = order.bytes;
  const base::Status made = fill(files, folder, format, *file, order.pace);
  if (!made.has_value()) {
    file->writer.reset();
    // Frees the space now instead of at the next recovery.
    static_cast<void>(files.remove(file->path + std::string(kUnfinishedSuffix)));
    static_cast<void>(files.remove(file->path));
    return std::unexpected(made.error());
  }
  return file;
}

}  // namespace

struct SegmentPool::Job {
  Job(std::uint64_t number, std::uint64_t bytes, std::uint64_t bytes_per_second)
      : order{.number = number,
              .bytes = round_up(bytes),
              .pace = base::RateLimit(bytes_per_second)} {}
  SpareOrder order;
  base::Result<std::shared_ptr<SegmentFile>> result = nullptr;
};

SegmentPool::SegmentPool(port::FileSystem& files, port::Executor& executor, Settings settings,
                         Hooks hooks)
    : files_(files),
      executor_(executor),
      settings_(std::move(settings)),
      hooks_(std::move(hooks)),
      retry_(executor.make_timer([this] { top_up(); })),
      rest_(executor.make_timer([this] { on_idle_period(); })),
      backoff_(settings_.retry_min) {}

SegmentPool::~SegmentPool() { hurry(); }

base::Status SegmentPool::adopt(const std::string& path, std::uint64_t bytes) {
  if (bytes != settings_.segment_bytes || spares_.size() >= settings_.spares) {
    return files_.remove(path);
  }
  auto file = std::make_shared<SegmentFile>();
  file->path = path;
  file->bytes = bytes;
  OSTRAKA_ASSIGN(file->writer, files_.open(path, port::OpenMode::read_write));
  if (file->writer->has_old_key()) {
    return files_.remove(path);
  }
  spares_.push_back(std::move(file));
  return {};
}

base::Status SegmentPool::prepare_now(std::uint64_t bytes) {
  Job job(next_number_++, bytes, 0);
  auto made = make_file(files_, settings_.folder, settings_.format, job.order);
  if (made.has_value()) {
    spares_.push_back(*std::move(made));
    return {};
  }
  if (made.error().code == base::ErrorCode::disk_full) {
    return {};
  }
  return std::unexpected(made.error());
}

std::shared_ptr<SegmentFile> SegmentPool::take(std::uint64_t bytes) {
  const auto found = std::find_if(spares_.begin(), spares_.end(), [&](const auto& file) {
    return file->bytes >= bytes && file->readers == 0;
  });
  if (found == spares_.end()) {
    wanted_bytes_ = std::max(bytes, settings_.segment_bytes);
    hurry();
    top_up();
    return nullptr;
  }
  std::shared_ptr<SegmentFile> file = std::move(*found);
  spares_.erase(found);
  if (taken_ == 0 && taken_before_ == 0) {
    rest_->arm(executor_.now() + settings_.rest);
  }
  ++taken_;
  wanted_bytes_ = 0;
  is_early_ = settings_.has_lane_alone && file->bytes >= settings_.segment_bytes;
  top_up();
  return file;
}

void SegmentPool::hurry() {
  is_early_ = false;
  if (job_ != nullptr) {
    job_->order.pace.hurry();
  }
}

void SegmentPool::give_back(std::shared_ptr<SegmentFile> file) {
  const bool fits = file->bytes == settings_.segment_bytes && file->writer != nullptr &&
                    !file->writer->has_old_key() && spares_.size() < wanted_spares();
  if (fits) {
    spares_.push_back(std::move(file));
    full_ = false;
    hooks_.on_change();
    return;
  }
  remove(std::move(file));
}

std::uint32_t SegmentPool::wanted_spares() const {
  return std::clamp(std::max(taken_, taken_before_), settings_.spares, settings_.spares_max);
}

void SegmentPool::on_idle_period() {
  taken_before_ = std::exchange(taken_, 0);
  if (taken_before_ > 0) {
    rest_->arm(executor_.now() + settings_.rest);
  }
  while (spares_.size() > wanted_spares()) {
    std::shared_ptr<SegmentFile> file = std::move(spares_.back());
    spares_.pop_back();
    remove(std::move(file));
  }
}

void SegmentPool::remove(std::shared_ptr<SegmentFile> file) {
  hurry();  // a full disk may be waiting for this removal, which waits for the lane
  executor_.run_blocking(
      settings_.lane,
      [&files = files_, file = std::move(file)] {
        // If this fails, the next start removes the file.
        static_cast<void>(files.remove(file->path));
      },
      guard_.wrap([this] { top_up(); }));
}

void SegmentPool::top_up() {
  if (job_ != nullptr) {
    return;
  }
  if (wanted_bytes_ > 0) {
    start_job(wanted_bytes_);
  } else if (spares_.size() < (settings_.spares + 1) / 2) {
    // Leave room for recycled files, because zero-filling is the most expensive way to get a spare.
    start_job(settings_.segment_bytes);
  }
}

std::uint64_t SegmentPool::spare_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& file : spares_) {
    sum += file->bytes;
  }
  return sum;
}

void SegmentPool::start_job(std::uint64_t bytes) {
  const auto job =
      std::make_shared<Job>(next_number_++, bytes, is_early_ ? kSpareBytesPerSecond : 0);
  job_ = job;
  executor_.run_blocking(
      settings_.lane,
      [job, &files = files_, folder = settings_.folder, format = settings_.format] {
        job->result = make_file(files, folder, format, job->order);
      },
      guard_.wrap([this, job] { finish_job(*job); }));
}

void SegmentPool::finish_job(Job& job) {
  job_.reset();
  if (job.result.has_value()) {
    spares_.push_back(*std::move(job.result));
    backoff_ = settings_.retry_min;
    full_ = false;
    if (wanted_bytes_ == 0) {
      top_up();
    }
    hooks_.on_change();
    return;
  }
  if (job.result.error().code != base::ErrorCode::disk_full) {
    hooks_.on_error(job.result.error());
    return;
  }
  full_ = true;
  retry_->arm(executor_.now() + backoff_);
  backoff_ = std::min(backoff_ * 2, settings_.retry_max);
  hooks_.on_change();
}

}  // namespace ostraka::wal
