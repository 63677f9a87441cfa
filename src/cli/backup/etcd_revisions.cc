#include "cli/backup/etcd_revisions.h"

#include "cli/commands.h"
#include "storage/backup/part_engine.h"
#include "storage/etcd/store.h"
#include "storage/kv/dump.h"

#include <fmt/format.h>

#include <ranges>
#include <set>
#include <utility>

namespace ostraka::cli {
namespace {

base::Result<etcd::KnownRevision> revision_in_point(port::FileSystem& files,
                                                    const backup::Folder& folder,
                                                    const backup::Manifest& point,
                                                    const model::KeyspaceRecord& keyspace) {
  OSTRAKA_ASSIGN(const std::vector<backup::Manifest> chain, folder.chain(point.number));
  const auto engine = backup::open_part(files, chain, keyspace.id);
  model::ShardBounds all;
  all.keyspace = keyspace.id;
  all.partition = keyspace.partition;
  OSTRAKA_ASSIGN(const auto dump, kv::Dump::of_rows(*engine, all, point.timestamp));
  OSTRAKA_ASSIGN(const auto header, dump->strings(keyspace.id, etcd::kHeaderRowKey));
  etcd::KnownRevision known{.at_ms = point.timestamp / 1000, .may_be_long = false};
  if (!header.empty()) {
    OSTRAKA_ASSIGN(known.revision, etcd::revision_in_header_row(header.front()));
  }
  return known;
}

}  // namespace

base::Result<std::vector<etcd::KnownRevision>> newest_etcd_revisions(
    port::FileSystem& files, const backup::Folder& folder, const model::KeyspaceRecord& restored) {
  std::vector<etcd::KnownRevision> revisions;
  std::set<std::pair<std::string, model::KeyspaceId>> found;
  for (const auto& [number, point] : std::views::reverse(folder.points)) {
    for (const backup::Part& part : point.parts) {
      const model::KeyspaceRecord& keyspace = part.keyspace;
      if (keyspace.api != model::KeyspaceApi::etcd ||
          (keyspace.name != restored.name && keyspace.id != restored.id) ||
          found.contains({point.cluster, keyspace.id})) {
        continue;
      }
      const auto known = revision_in_point(files, folder, point, keyspace);
      if (known.has_value()) {
        found.emplace(point.cluster, keyspace.id);
        revisions.push_back(*known);
      } else if (known.error().code == base::ErrorCode::deadline_exceeded) {
        return std::unexpected(known.error());
      } else {
        print_error(
            fmt::format("warning: cannot read the revision of keyspace '{}' in point {}: {}",
                        keyspace.name, number, known.error().context));
      }
    }
  }
  return revisions;
}

}  // namespace ostraka::cli
