// Cross-shard intersections and differences of large collections. The result is a subset of one
// source, so only that source is fetched, and its members are looked up in the others.
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "routing/txn/buffer/cross_shard_run.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

using codec::DataType;
using codec::OpCode;

// Smaller sources are fetched whole, which takes fewer rounds.
constexpr std::int64_t kProbedElementsMin = 1000;
// Lookups in all sources together: a few milliseconds of a reactor.
constexpr std::size_t kProbesPerRound = 4000;
constexpr std::size_t kProbeBytesPerRound = std::size_t{4} << 20;

struct ProbedSource {
  base::ByteView key;
  std::size_t place = 0;       // among the command's sources
  base::ByteView weight = {};  // encoded; empty if the operation has no weights
  DataType type = DataType::set;
  std::int64_t size = 0;
  std::string kept = {};  // the members of the result, as the argument of a put
};

struct Probe {
  std::vector<ProbedSource> sources;  // the first has all members of the result
  std::vector<std::string> names = {};
  std::size_t probed = 0;
  std::size_t round_end = 0;  // the round asks for the names from `probed` to this one
  std::int64_t kept = 0;
};

bool subtracts(const codec::Operation& whole) {
  return (whole.flags & codec::kCombineDifference) != 0;
}

bool combines_scores(const codec::Operation& whole) {
  return whole.code == OpCode::sorted_combine || whole.code == OpCode::sorted_combine_store;
}

std::vector<ProbedSource> probed_sources_of(const CrossShardRun& run) {
  const std::vector<base::ByteView> keys = run.keys();
  const base::ByteView weights = combines_scores(run.operation) ? run.operation.key2 : "";
  std::vector<ProbedSource> sources;
  for (std::size_t i = codec::is_read(run.operation.code) ? 0 : 1; i < keys.size(); ++i) {
    const std::size_t at = std::min(sources.size() * codec::kScoreBytes, weights.size());
    sources.push_back(
        {.key = keys[i], .place = i, .weight = weights.substr(at, codec::kScoreBytes)});
  }
  return sources;
}

// The sources now have only the members of the result. They are equally large, so the operation
// adds their scores in the order of its keys, which is that of their real sizes.
void combine_kept(CrossShardRun& run, Probe& probe, std::size_t bytes) {
  codec::Operation whole = run.operation;
  std::map<std::string, std::pair<DataType, std::string>> kept;
  std::string keys;
  std::string weights;
  for (ProbedSource& source : probe.sources) {
    if (!source.kept.empty()) {
      kept.try_emplace(std::string(source.key), source.type, std::move(source.kept));
    }
    if (codec::is_read(whole.code) && &source == probe.sources.data()) {
      whole.key = source.key;
    } else if (!subtracts(whole) || &source == probe.sources.data()) {
      codec::append_item(keys, source.key);
    }
    weights.append(source.weight);
  }
  whole.value = keys;
  whole.key2 = combines_scores(whole) ? base::ByteView(weights) : whole.key2;
  auto fetch = [own = std::move(kept)] {
    kv::FetchedValues values;
    for (const auto& [key, members] : own) {
      values.emplace(key, kv::serialize_members(members.first, members.second));
    }
    return values;
  };
  run.combine(whole, bytes, std::move(fetch), store_computed);
}

// `found` has each source's scores, or whether it has the members.
void keep_members(const codec::Operation& whole, const CrossShardRun::Results& found,
                  Probe& probe) {
  std::vector<std::vector<base::ByteView>> answers;
  std::ranges::transform(found, std::back_inserter(answers), results_in);
  const std::size_t first = probe.probed;
  probe.probed = probe.round_end;
  for (std::size_t i = 0; first + i < probe.probed; ++i) {
    const auto has = [i](const std::vector<base::ByteView>& source) {
      const codec::ResultValue value = first_value(i < source.size() ? source[i] : "");
      return value.kind == codec::ValueKind::bytes || value.integer != 0;
    };
    if (subtracts(whole) ? std::any_of(answers.begin() + 1, answers.end(), has)
                         : !std::ranges::all_of(answers, has)) {
      continue;
    }
    for (std::size_t s = 0; s < answers.size(); ++s) {
      if (has(answers[s])) {
        ProbedSource& source = probe.sources[s];
        if (source.type == DataType::sorted_set) {
          codec::append_item(source.kept, first_value(answers[s][i]).bytes);
        }
        codec::append_item(source.kept, probe.names[first + i]);
        ++probe.kept;
      }
    }
  }
}

void probe_next(CrossShardRun& run, std::unique_ptr<Probe> probe) {
  const std::size_t bytes =
      std::transform_reduce(probe->sources.begin(), probe->sources.end(), std::size_t{0},
                            std::plus<>(), [](const auto& source) { return source.kept.size(); });
  if (probe->kept > kCombinedElementsMax || bytes > kSourceBytesMax) {
    run.refuse(codec::Failure::too_many_elements);
    return;
  }
  if (probe->probed == probe->names.size()) {
    combine_kept(run, *probe, bytes);
    return;
  }
  std::string names;
  const std::size_t sources = probe->sources.size();
  std::size_t& end = probe->round_end;
  while (end < probe->names.size() && (end - probe->probed) * sources < kProbesPerRound &&
         names.size() * sources < kProbeBytesPerRound) {
    codec::append_item(names, probe->names[end++]);
  }
  if (names.size() * sources > kSourceBytesMax) {
    run.refuse(codec::Failure::too_many_elements);
    return;
  }
  std::vector<codec::Operation> looks;
  looks.reserve(probe->sources.size());
  for (const ProbedSource& source : probe->sources) {
    const std::uint32_t flags = source.type == DataType::set ? codec::kElementPresence : 0;
    looks.push_back({.code = OpCode::element_get,
                     .keyspace = run.operation.keyspace,
                     .flags = codec::flags_for(source.type, flags),
                     .key = source.key,
                     .value = names});
  }
  run.perform(looks, [state = std::move(probe)](CrossShardRun& same,
                                                const CrossShardRun::Results& found) mutable {
    if (const auto failed = std::ranges::find_if(found, has_failed); failed != found.end()) {
      same.answer(*failed);
      return;
    }
    keep_members(same.operation, found, *state);
    probe_next(same, std::move(state));
  });
}

void fetch_first_source(CrossShardRun& run, std::unique_ptr<Probe> probe) {
  const ProbedSource& first = probe->sources.front();
  const bool is_set = first.type == DataType::set;
  const codec::Operation all{
      .code = is_set ? OpCode::element_all : OpCode::sorted_range,
      .keyspace = run.operation.keyspace,
      .flags = is_set ? codec::flags_for(first.type, codec::kElementNames) : codec::kElementNames,
      .number2 = is_set ? 0 : -1,
      .key = first.key};
  run.perform({all}, [state = std::move(probe)](CrossShardRun& same,
                                                const CrossShardRun::Results& members) mutable {
    if (has_failed(members[0])) {
      same.answer(members[0]);
      return;
    }
    for (const base::ByteView name : results_in(members[0])) {
      state->names.emplace_back(first_value(name).bytes);
    }
    probe_next(same, std::move(state));
  });
}

// `sizes` has each source's size as a set, and as a sorted set.
void probe_if_large(CrossShardRun& run, const CrossShardRun::Results& sizes) {
  auto probe = std::make_unique<Probe>(Probe{.sources = probed_sources_of(run)});
  std::int64_t elements = 0;
  for (std::size_t i = 0; i < probe->sources.size(); ++i) {
    const bool is_sorted = has_failed(sizes[2 * i]) && combines_scores(run.operation);
    const std::string& size = sizes[(2 * i) + (is_sorted ? 1 : 0)];
    if (has_failed(size)) {
      run.refuse(codec::Failure::wrong_type);
      return;
    }
    probe->sources[i].type = is_sorted ? DataType::sorted_set : DataType::set;
    probe->sources[i].size = first_value(size).integer;
    elements += probe->sources[i].size;
  }
  if (elements < kProbedElementsMin) {
    combine_whole_values(run);
    return;
  }
  if (!subtracts(run.operation)) {
    std::ranges::sort(probe->sources, {}, [](const ProbedSource& source) {
      return std::pair(source.size, source.place);
    });
  }
  if (probe->sources.front().size > kCombinedElementsMax) {
    run.refuse(codec::Failure::too_many_elements);
  } else {
    fetch_first_source(run, std::move(probe));
  }
}

}  // namespace

void combine_cross_shard(CrossShardRun& run) {
  const codec::Operation& whole = run.operation;
  const bool has_members = combines_scores(whole) || whole.code == OpCode::set_combine ||
                           whole.code == OpCode::set_store;
  if (!has_members || (whole.flags & codec::kCombineUnion) != 0) {
    combine_whole_values(run);
    return;
  }
  std::vector<codec::Operation> looks;
  for (const ProbedSource& source : probed_sources_of(run)) {
    for (const DataType type : {DataType::set, DataType::sorted_set}) {
      looks.push_back({.code = OpCode::element_count,
                       .keyspace = whole.keyspace,
                       .flags = codec::flags_for(type),
                       .key = source.key});
    }
  }
  run.perform(looks, probe_if_large);
}

}  // namespace ostraka::txn
