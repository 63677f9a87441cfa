// Unions, intersections and differences of sorted sets and sets. A member of a set has the score 1.
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "storage/kv/apply/memory_limits.h"
#include "storage/kv/apply/operations.h"
#include "storage/kv/types/zset/score_arithmetic.h"
#include "storage/kv/types/zset/sorted_set_operations.h"

#include <algorithm>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

using codec::DataType;
using codec::Failure;
using codec::Operation;
using Found = Collection::Found;

struct Input {
  std::unique_ptr<Collection> members;  // null if the key is absent
  std::size_t place = 0;                // argument position in the command
  bool has_scores = false;
  double weight = 1;

  [[nodiscard]] std::uint64_t size() const { return members == nullptr ? 0 : members->size(); }
};

enum class Outcome : std::uint8_t { done, wrong_type, too_many, too_large, bad_arguments };

base::Result<double> score_in(const Input& input, base::ByteView value) {
  if (!input.has_scores) {
    return 1.0;
  }
  if (value.size() != codec::kScoreBytes) {
    return base::fail(base::ErrorCode::corruption, "score of a member");
  }
  return codec::decode_score(value);
}

class Combination {
 public:
  Combination(LiveKeys& keys, const Operation& operation) : keys_(keys), operation_(operation) {}

  [[nodiscard]] base::Result<Outcome> run(const std::vector<base::ByteView>& keys,
                                          std::vector<ScoredMember>& members) {
    OSTRAKA_ASSIGN(Outcome outcome, open(keys));
    if (outcome != Outcome::done) {
      return outcome;
    }
    const bool subtracts = has(codec::kCombineDifference);
    if (!subtracts) {
      // The order of the additions affects the resulting scores.
      std::ranges::sort(inputs_, {},
                        [](const Input& input) { return std::pair(input.size(), input.place); });
    }
    if (has(codec::kCombineUnion)) {
      OSTRAKA_ASSIGN(outcome, unite(members));
    } else {
      OSTRAKA_ASSIGN(outcome, filter(!subtracts, members));
    }
    std::ranges::sort(members, [](const ScoredMember& a, const ScoredMember& b) {
      LongWork::step();
      return a.score != b.score ? a.score < b.score : a.name < b.name;
    });
    return outcome;
  }

 private:
  [[nodiscard]] bool has(std::uint32_t flag) const { return (operation_.flags & flag) != 0; }

  // Counts a member of the result. Returns false if the result is too large.
  bool collect(base::ByteView name) {
    bytes_ += name.size();
    return bytes_ <= collected_bytes_max(keys_.state(), operation_);
  }

  base::Result<Outcome> open(const std::vector<base::ByteView>& keys) {
    const base::ByteView weights = operation_.key2;
    if (keys.empty() || (!weights.empty() && weights.size() != keys.size() * codec::kScoreBytes)) {
      return Outcome::bad_arguments;
    }
    OSTRAKA_ASSIGN(const bool may_open, inputs_fit(keys_, operation_, keys));
    if (!may_open) {
      return Outcome::too_large;
    }
    for (std::size_t i = 0; i < keys.size(); ++i) {
      Input input;
      input.place = i;
      Found found = Found::absent;
      for (const DataType type : {DataType::sorted_set, DataType::set}) {
        input.members = std::make_unique<Collection>(keys_, type);
        input.has_scores = type == DataType::sorted_set && !has(codec::kCombineWeightsOnly);
        OSTRAKA_ASSIGN(found, input.members->open(operation_.keyspace, keys[i]));
        if (found != Found::other_type) {
          break;
        }
      }
      if (found == Found::other_type) {
        return Outcome::wrong_type;
      }
      if (found == Found::absent) {
        input.members.reset();
      }
      if (!weights.empty()) {
        input.weight = codec::decode_score(weights.substr(i * codec::kScoreBytes));
      }
      inputs_.push_back(std::move(input));
    }
    return Outcome::done;
  }

  base::Result<Outcome> unite(std::vector<ScoredMember>& members) {
    std::map<std::string, double, std::less<>> all;
    std::uint64_t looks = 0;
    for (const Input& input : inputs_) {
      if (input.members == nullptr) {
        continue;
      }
      ElementIterator iter(*input.members, Part::members);
      for (; iter.valid(); iter.next()) {
        if (++looks > kElementsMax) {
          return Outcome::too_many;
        }
        OSTRAKA_ASSIGN(const double own, score_in(input, iter.value()));
        const double score = zero_if_nan(apply_weight(own, input.weight));
        const auto [at, is_new] = all.emplace(iter.key(), score);
        if (!is_new) {
          at->second = aggregate_scores(operation_.flags, at->second, score);
        } else if (!collect(iter.key())) {
          return Outcome::too_large;
        }
      }
      OSTRAKA_TRY(iter.status());
    }
    while (!all.empty()) {
      LongWork::step();
      auto member = all.extract(all.begin());
      members.push_back({.name = std::move(member.key()), .score = member.mapped()});
    }
    return Outcome::done;
  }

  // Selects the members of the first input that are in all other inputs, or in none.
  base::Result<Outcome> filter(bool in_others, std::vector<ScoredMember>& members) {
    const Input& first = inputs_.front();
    if (first.members == nullptr) {
      return Outcome::done;
    }
    const std::uint64_t wanted = operation_.number > 0
                                     ? static_cast<std::uint64_t>(operation_.number)
                                     : std::numeric_limits<std::uint64_t>::max();
    std::uint64_t looks = 0;
    ElementIterator iter(*first.members, Part::members);
    for (; iter.valid() && members.size() < wanted; iter.next()) {
      OSTRAKA_ASSIGN(const double own, score_in(first, iter.value()));
      double score = in_others ? zero_if_nan(apply_weight(own, first.weight)) : own;
      bool fits = true;
      for (std::size_t i = 1; i < inputs_.size() && fits; ++i) {
        if (++looks > kElementsMax) {
          return Outcome::too_many;
        }
        const Input& other = inputs_[i];
        std::optional<base::ByteView> value;
        if (other.members != nullptr) {
          OSTRAKA_ASSIGN(value, other.members->find(Part::members, iter.key()));
        }
        fits = value.has_value() == in_others;
        if (fits && in_others) {
          OSTRAKA_ASSIGN(const double its, score_in(other, *value));
          score = aggregate_scores(operation_.flags, score, apply_weight(its, other.weight));
        }
      }
      if (fits) {
        const base::ByteView name = has(codec::kCombineCount) ? base::ByteView() : iter.key();
        if (!collect(name)) {
          return Outcome::too_large;
        }
        members.push_back({.name = std::string(name), .score = score});
      }
      if (members.size() > kElementsMax) {
        return Outcome::too_many;
      }
    }
    OSTRAKA_TRY(iter.status());
    return Outcome::done;
  }

  LiveKeys& keys_;
  const Operation& operation_;
  std::vector<Input> inputs_;
  std::size_t bytes_ = 0;
};

// Returns false and writes the failure unless the outcome is `done`.
bool is_ok(const ShardState& state, const Operation& operation, Outcome outcome,
           codec::ResultWriter& out) {
  switch (outcome) {
    case Outcome::done:
      return true;
    case Outcome::wrong_type:
      out.failure(Failure::wrong_type);
      return false;
    case Outcome::too_many:
      out.failure(Failure::too_many_elements);
      return false;
    case Outcome::too_large:
      refuse_collected(state, operation, out);
      return false;
    case Outcome::bad_arguments:
      break;
  }
  out.failure(Failure::bad_arguments);
  return false;
}

void append_keys(base::ByteView list, std::vector<base::ByteView>& keys) {
  codec::ListReader items(list);
  for (base::ByteView key; items.next(key);) {
    keys.push_back(key);
  }
}

}  // namespace

base::Status SortedSetOperations::combine(const Operation& operation, Writer& out) {
  std::vector<base::ByteView> keys = {operation.key};
  append_keys(operation.value, keys);
  std::vector<ScoredMember> members;
  OSTRAKA_ASSIGN(const Outcome outcome, Combination(keys_, operation).run(keys, members));
  if (!is_ok(keys_.state(), operation, outcome, out)) {
    return {};
  }
  if ((operation.flags & codec::kCombineCount) != 0) {
    out.integer(static_cast<std::int64_t>(members.size()));
    return {};
  }
  const bool has_scores = (operation.flags & codec::kCombineScores) != 0;
  out.array(static_cast<std::uint32_t>(members.size() * (has_scores ? 2 : 1)));
  write_scored(codec::kElementNames | (has_scores ? codec::kElementValues : 0), members, out);
  return {};
}

base::Status SortedSetOperations::store_combined(const Operation& operation, Writer& out) {
  std::vector<base::ByteView> keys;
  append_keys(operation.value, keys);
  std::vector<ScoredMember> members;
  OSTRAKA_ASSIGN(const Outcome outcome, Combination(keys_, operation).run(keys, members));
  if (!is_ok(keys_.state(), operation, outcome, out)) {
    return {};
  }
  return replace(operation.keyspace, operation.key, members, out);
}

}  // namespace ostraka::kv
