#include "cluster/shared_storage/recovery/store_survey.h"

#include "cluster/shared_storage/store_definition.h"
#include "cluster/shared_storage/store_owner.h"
#include "codec/resp/resp_number.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

namespace ostraka::cluster {
namespace {

constexpr std::string_view kCheckpointsFolder = "checkpoints/";

// After a failed read, all reads fail until a probe gets an answer, and nothing else probes a URL
// that the directory lacks.
void end_outage(tables::TableCache& cache, const std::string& url) {
  if (cache.store(url).status().read_error.has_value()) {
    std::ignore = cache.store(url).probe(std::string(kStoreFolderPrefix));
  }
}

base::Result<std::string> choose_folder(tables::TableCache& cache, const std::string& url) {
  OSTRAKA_ASSIGN(const port::ObjectSizes objects,
                 list_folder(cache, {url, std::string(kStoreFolderPrefix)}));
  std::set<std::string> all;
  for (const auto& [rest, bytes] : objects) {
    const std::size_t end = rest.find('/') + 1;
    if (base::ByteView(rest).substr(end).starts_with(kCheckpointsFolder)) {
      all.insert(std::string(kStoreFolderPrefix) + rest.substr(0, end));
    }
  }
  std::set<std::string> latest;
  for (const std::string& folder : all) {
    OSTRAKA_ASSIGN(const auto owner, read_owner(cache, {.url = url, .folder = folder}));
    if (!all.contains(owner.value_or(""))) {
      latest.insert(folder);
    }
  }
  if (all.empty()) {
    return base::fail(
        base::ErrorCode::not_found,
        url + " has no checkpoints: give the URL as it was given to 'ostraka store add'");
  }
  if (latest.size() != 1) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("several clusters have used {}: choose one of {} with --folder",
                                  url, fmt::join(latest.empty() ? all : latest, ", ")));
  }
  return *latest.begin();
}

// By keyspace, and then by the time in their names.
using CheckpointsByTime =
    std::map<model::KeyspaceId, std::multimap<std::uint64_t, port::ObjectInfo>>;

base::Result<CheckpointsByTime> list_by_time(tables::TableCache& cache,
                                             const model::ObjectStoreRecord& place) {
  const std::string folder = place.folder + std::string(kCheckpointsFolder);
  OSTRAKA_ASSIGN(const port::ObjectSizes objects, list_folder(cache, {place.url, folder}));
  CheckpointsByTime found;
  for (const auto& [rest, bytes] : objects) {
    const std::size_t slash = rest.find('/');
    const auto keyspace = codec::parse_resp_unsigned(rest.substr(0, slash));
    const std::optional<CheckpointName> name = parse_checkpoint_name(rest.substr(slash + 1));
    if (name.has_value() && keyspace.has_value() && std::in_range<std::uint32_t>(*keyspace)) {
      found[model::KeyspaceId(static_cast<std::uint32_t>(*keyspace))].emplace(
          name->taken_ms, port::ObjectInfo{folder + rest, bytes});
    }
  }
  return found;
}

// Clocks and views of the directory differ between nodes, so the few latest checkpoints may not
// have the longest lineage. The others are read too, up to a limit.
base::Result<codec::StoreState> latest_state(tables::TableCache& cache, const std::string& url,
                                             const CheckpointsByTime& listed) {
  constexpr std::size_t kStatesReadMax = 16;
  std::multimap<std::uint64_t, port::ObjectInfo, std::greater<>> by_time;
  for (const auto& [keyspace, checkpoints] : listed) {
    by_time.insert(checkpoints.begin(), checkpoints.end());
  }
  base::Result<codec::StoreState> latest =
      base::fail(base::ErrorCode::not_found, "the folder has no checkpoint that can be read");
  std::size_t count = 0;
  for (auto each = by_time.begin(); each != by_time.end() && count < kStatesReadMax; ++each) {
    const base::Result<Checkpoint> read = read_checkpoint(cache, url, each->second);
    if (!read.has_value() && read.error().code == base::ErrorCode::object_damaged) {
      continue;
    }
    OSTRAKA_TRY(read);
    ++count;
    const model::Lineage& lineage = read->store.lineage;
    if (!latest.has_value() ||
        (lineage != latest->lineage &&
         lineage.ancestry_of(latest->lineage.present()) == model::Ancestry::contained)) {
      latest = read->store;
    }
  }
  return latest;
}

}  // namespace

base::Result<StoreSurvey> survey_store(tables::TableCache& cache,
                                       const tables::Location& location) {
  end_outage(cache, location.url);
  StoreSurvey survey{.store = {.url = location.url}};
  OSTRAKA_ASSIGN(survey.store.folder,
                 location.folder.empty() ? choose_folder(cache, location.url) : location.folder);
  OSTRAKA_ASSIGN(CheckpointsByTime listed, list_by_time(cache, survey.store));
  OSTRAKA_ASSIGN(const codec::StoreState state, latest_state(cache, location.url, listed));
  survey.store.state = codec::encode_store_state(state);
  for (const codec::StoreState::Source& source : state.sources) {
    OSTRAKA_TRY(check_store_url(source.url));
    end_outage(cache, source.url);
    // An earlier URL may be gone for good. A table that only it had is then reported as missing.
    listed.merge(list_by_time(cache, {.url = source.url, .folder = source.folder})
                     .value_or(CheckpointsByTime()));
  }
  for (const auto& [keyspace, checkpoints] : listed) {
    OSTRAKA_ASSIGN(survey.keyspaces[keyspace],
                   checkpoints_of_keyspace(cache, survey.store, keyspace));
  }
  return survey;
}

}  // namespace ostraka::cluster
