#include "storage/kv/value_combination.h"

#include "codec/command/result_value.h"
#include "codec/types/score.h"
#include "storage/kv/apply/limits.h"
#include "storage/kv/apply/row_limit.h"
#include "storage/kv/types/dump/serialized_value.h"
#include "storage/kv/types/zset/score_arithmetic.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

struct FetchedMember {
  base::ByteView name;
  double score = 1;
};
using FetchedMembers = std::vector<FetchedMember>;

struct FetchedInput {
  const FetchedMembers* members = nullptr;  // sorted by name
  std::size_t place = 0;                    // among the command's sources
  double weight = 1;
};
using FetchedInputs = std::vector<FetchedInput>;

bool has_combine_flag(const codec::Operation& whole, std::uint32_t flag) {
  return (whole.flags & flag) != 0;
}

bool makes_sorted_set(const codec::Operation& whole) {
  return whole.code == codec::OpCode::sorted_combine ||
         whole.code == codec::OpCode::sorted_combine_store;
}

std::optional<FetchedMembers> fetched_members_of(const codec::Operation& whole,
                                                 base::ByteView serialized) {
  const std::optional<SerializedValue> value = decode_serialized_value(serialized);
  if (!value.has_value()) {
    return std::nullopt;
  }
  const bool has_scores = value->type == codec::DataType::sorted_set &&
                          !has_combine_flag(whole, codec::kCombineWeightsOnly);
  FetchedMembers members;
  members.reserve(value->elements.size());
  for (const SerializedValue::Element& element : value->elements) {
    members.push_back(
        {.name = element.name, .score = has_scores ? codec::decode_score(element.value) : 1});
  }
  if (!std::ranges::is_sorted(members, {}, &FetchedMember::name)) {
    std::ranges::sort(members, {}, &FetchedMember::name);
  }
  return members;
}

// In the order in which a shard adds their scores. Absent keys are added to `decoded`.
FetchedInputs fetched_inputs_of(const codec::Operation& whole,
                                std::map<base::ByteView, FetchedMembers>& decoded) {
  base::ByteView weights = makes_sorted_set(whole) ? whole.key2 : base::ByteView();
  FetchedInputs inputs;
  const auto add = [&](base::ByteView key) {
    FetchedInput input{.members = &decoded[key], .place = inputs.size()};
    if (weights.size() >= codec::kScoreBytes) {
      input.weight = codec::decode_score(weights);
      weights.remove_prefix(codec::kScoreBytes);
    }
    inputs.push_back(input);
  };
  if (codec::is_read(whole.code)) {
    add(whole.key);
  }
  codec::ListReader keys(whole.value);
  for (base::ByteView key; keys.next(key);) {
    add(key);
  }
  if (!has_combine_flag(whole, codec::kCombineDifference)) {
    std::ranges::sort(inputs, {}, [](const FetchedInput& input) {
      return std::pair(input.members->size(), input.place);
    });
  }
  return inputs;
}

// This and the next function return nothing if they would examine too many members.
std::optional<FetchedMembers> unite_fetched(const codec::Operation& whole,
                                            const FetchedInputs& inputs) {
  std::map<base::ByteView, double> all;
  std::uint64_t looks = 0;
  for (const FetchedInput& input : inputs) {
    looks += input.members->size();
    if (looks > kElementsMax) {
      return std::nullopt;
    }
    for (const FetchedMember& member : *input.members) {
      const double score = zero_if_nan(apply_weight(member.score, input.weight));
      if (const auto [at, is_new] = all.try_emplace(member.name, score); !is_new) {
        at->second = aggregate_scores(whole.flags, at->second, score);
      }
    }
  }
  FetchedMembers members;
  members.reserve(all.size());
  for (const auto& [name, score] : all) {
    members.push_back({.name = name, .score = score});
  }
  return members;
}

// Selects the members of the first input that are in all other inputs, or in none.
std::optional<FetchedMembers> filter_fetched(const codec::Operation& whole,
                                             const FetchedInputs& inputs) {
  const bool in_others = !has_combine_flag(whole, codec::kCombineDifference);
  FetchedMembers members;
  std::uint64_t looks = 0;
  for (const FetchedMember& member : *inputs.front().members) {
    double score =
        in_others ? zero_if_nan(apply_weight(member.score, inputs.front().weight)) : member.score;
    bool fits = true;
    for (auto other = inputs.begin() + 1; other != inputs.end() && fits; ++other) {
      if (++looks > kElementsMax) {
        return std::nullopt;
      }
      const auto found =
          std::ranges::lower_bound(*other->members, member.name, {}, &FetchedMember::name);
      fits = (found != other->members->end() && found->name == member.name) == in_others;
      if (fits && in_others) {
        score = aggregate_scores(whole.flags, score, apply_weight(found->score, other->weight));
      }
    }
    if (fits) {
      members.push_back({.name = member.name, .score = score});
    }
    if (whole.number > 0 && std::ssize(members) == whole.number) {
      break;
    }
  }
  return members;
}

std::string listing_of_fetched(const codec::Operation& whole, FetchedMembers& members) {
  std::string result;
  codec::ResultWriter out(result);
  if (has_combine_flag(whole, codec::kCombineCount)) {
    out.integer(whole.number > 0 ? std::min<std::int64_t>(whole.number, std::ssize(members))
                                 : std::ssize(members));
    return result;
  }
  if (makes_sorted_set(whole)) {
    std::ranges::sort(members, [](const FetchedMember& a, const FetchedMember& b) {
      return a.score != b.score ? a.score < b.score : a.name < b.name;
    });
  }
  const bool has_scores = makes_sorted_set(whole) && has_combine_flag(whole, codec::kCombineScores);
  out.array(static_cast<std::uint32_t>(members.size() * (has_scores ? 2 : 1)));
  for (const FetchedMember& member : members) {
    out.bytes(member.name);
    if (has_scores) {
      out.bytes(codec::encode_score(member.score));
    }
  }
  return result;
}

std::vector<std::string> failure_of_fetched(codec::Failure failure, base::ByteView detail = {}) {
  std::vector<std::string> results(1);
  codec::ResultWriter(results.front()).failure(failure, detail);
  return results;
}

// put_value must not fail once a transaction has committed, so its limits are checked here.
std::vector<std::string> store_of_fetched(const codec::Operation& whole,
                                          const FetchedMembers& members, bool limits_memory) {
  if (members.size() > codec::rows_max_for(whole.key.size()) ||
      (limits_memory && members.size() * whole.key.size() > kRowBytesMax)) {
    return failure_of_fetched(codec::Failure::refused, codec::kTooManyRowsError);
  }
  const bool has_scores = makes_sorted_set(whole);
  SerializedValueWriter value(has_scores ? codec::DataType::sorted_set : codec::DataType::set, 0);
  for (const FetchedMember& member : members) {
    const std::string score = has_scores ? codec::score_bound(member.score) : std::string();
    value.add(SerializedValue::Element{.name = member.name, .value = score});
  }
  value.end_list();
  if (value.is_too_large()) {
    return failure_of_fetched(codec::Failure::too_many_elements);
  }
  std::vector<std::string> results(2);
  codec::ResultWriter(results.front()).integer(std::ssize(members));
  codec::ResultWriter out(results.back());
  members.empty() ? out.nil() : out.bytes(value.encoded());
  return results;
}

}  // namespace

std::string serialize_members(codec::DataType type, base::ByteView items) {
  SerializedValueWriter value(type, 0);
  codec::ListReader in(items);
  SerializedValue::Element member;
  while ((type == codec::DataType::set || in.next(member.value)) && in.next(member.name)) {
    value.add(member);
  }
  value.end_list();
  return std::string(value.encoded());
}

std::vector<std::string> combine_fetched(const codec::Operation& whole, const FetchedValues& values,
                                         bool limits_memory) {
  std::map<base::ByteView, FetchedMembers> decoded;
  for (const auto& [key, serialized] : values) {
    std::optional<FetchedMembers> members = fetched_members_of(whole, serialized);
    if (!members.has_value()) {  // serialize_members() does not check the size
      return failure_of_fetched(codec::Failure::too_many_elements);
    }
    decoded.emplace(key, *std::move(members));
  }
  const FetchedInputs inputs = fetched_inputs_of(whole, decoded);
  if (inputs.empty()) {
    return failure_of_fetched(codec::Failure::bad_arguments);
  }
  std::optional<FetchedMembers> members = has_combine_flag(whole, codec::kCombineUnion)
                                              ? unite_fetched(whole, inputs)
                                              : filter_fetched(whole, inputs);
  if (!members.has_value()) {
    return failure_of_fetched(codec::Failure::too_many_elements);
  }
  return codec::is_read(whole.code) ? std::vector{listing_of_fetched(whole, *members)}
                                    : store_of_fetched(whole, *members, limits_memory);
}

}  // namespace ostraka::kv
