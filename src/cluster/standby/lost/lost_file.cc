#include "cluster/standby/lost/lost_file.h"

#include "cluster/agent/lost_files.h"
#include "cluster/json_text.h"
#include "gateway/resp/changes/change_json.h"

#include <fmt/format.h>

#include <utility>

namespace ostraka::standby {
namespace {

constexpr std::size_t kLostFileBufferBytes = std::size_t{1} << 20;

std::string partial_lost_file() { return fmt::format("{}/standby.partial", cluster::kLostFolder); }

base::Result<std::string> name_lost_file(port::FileSystem& files, const std::string& stem) {
  for (unsigned number = 1;; ++number) {
    std::string path = fmt::format("{}/{}{}.jsonl", cluster::kLostFolder, stem,
                                   number == 1 ? "" : fmt::format("-{}", number));
    OSTRAKA_ASSIGN(const bool is_taken, files.exists(path));
    if (!is_taken) {
      OSTRAKA_TRY(files.rename(partial_lost_file(), path));
      OSTRAKA_TRY(files.sync_directory(cluster::kLostFolder));
      return path;
    }
  }
}

}  // namespace

void LostFile::add(const std::string& keyspace, const changes::Event& event) {
  nlohmann::ordered_json line{{"keyspace", keyspace}};
  gateway::resp::add_change_fields(event, line);
  if (event.id == changes::ChangeId()) {
    line.erase("id");
  }
  lines_ += cluster::to_text(line);
  lines_ += '\n';
  ++changes_;
}

bool LostFile::is_full() const { return lines_.size() >= kLostFileBufferBytes; }

void LostFile::flush(OnDone done) {
  const std::uint64_t offset = std::exchange(written_, written_ + lines_.size());
  run(
      [&files = host_.files, offset, lines = std::exchange(lines_, {})]() -> base::Status {
        if (lines.empty()) {
          return {};
        }
        if (offset == 0) {
          OSTRAKA_TRY(files.remove_tree(partial_lost_file()));  // from an interrupted attempt
        }
        return cluster::write_lost_chunk(files, partial_lost_file(), offset, lines);
      },
      std::move(done));
}

void LostFile::finish(std::string stem, OnDone done) {
  flush([this, stem = std::move(stem), done = std::move(done)](base::Status flushed) mutable {
    if (!flushed.has_value() || changes_ == 0) {
      done(std::move(flushed));
      return;
    }
    run(
        [&files = host_.files, stem = std::move(stem), path = path_]() -> base::Status {
          OSTRAKA_ASSIGN(*path, name_lost_file(files, stem));
          return {};
        },
        std::move(done));
  });
}

void LostFile::run(std::move_only_function<base::Status()> job, OnDone done) {
  const auto status = std::make_shared<base::Status>();
  host_.executor.run_blocking(
      host_.file_lane, [status, job = std::move(job)]() mutable { *status = job(); },
      [status, alive = std::weak_ptr<bool>(alive_), done = std::move(done)]() mutable {
        if (!alive.expired()) {
          done(*status);
        }
      });
}

}  // namespace ostraka::standby
