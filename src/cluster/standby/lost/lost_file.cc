#include "cluster/standby/lost/lost_file.h"

#include "cluster/agent/lost_files.h"
#include "cluster/json_text.h"
#include "gateway/resp/changes/change_json.h"
#include "port/task/wait.h"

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

void LostFile::add(const std::string& keyspace, changes::Event event) {
  event.id_tag = id_tag_;
  nlohmann::ordered_json line{{"keyspace", keyspace}};
  gateway::resp::add_change_fields(event, line);
  if (event.id == changes::ChangeId()) {
    line.erase("id");
  }
  lines_ += cluster::to_text(line);
  lines_ += '\n';
  ++changes_;
}

port::Task<base::Status> LostFile::flush_if_full() {
  if (lines_.size() < kLostFileBufferBytes) {
    co_return {};
  }
  co_return co_await flush();
}

port::Task<base::Status> LostFile::flush() {
  const std::uint64_t offset = std::exchange(written_, written_ + lines_.size());
  auto write = [&files = host_.files, offset, lines = std::exchange(lines_, {})]() -> base::Status {
    if (lines.empty()) {
      return {};
    }
    if (offset == 0) {
      OSTRAKA_TRY(files.remove_tree(partial_lost_file()));  // from an interrupted attempt
    }
    return cluster::write_lost_chunk(files, partial_lost_file(), offset, lines);
  };
  co_return co_await port::run_blocking(host_.file_lane, std::move(write));
}

port::Task<base::Result<std::string>> LostFile::finish(std::string stem) {
  OSTRAKA_CO_TRY(co_await flush());
  if (changes_ == 0) {
    co_return std::string();
  }
  co_return co_await port::run_blocking(
      host_.file_lane, [&files = host_.files, stem] { return name_lost_file(files, stem); });
}

}  // namespace ostraka::standby
