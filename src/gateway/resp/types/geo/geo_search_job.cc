// Geo searches that need several steps: around a member of the sorted set, or with STORE. The first
// call reads the centre members. The second reads the surrounding ranges and checks that the
// centres have not moved. A search with STORE runs atomically on the shard's leader.
#include "codec/command/write_reason.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/types/geo/geo_search.h"

#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

constexpr std::uint32_t kSortedSet = codec::flags_for(codec::DataType::sorted_set);

class GeoSearchJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    keyspace_ = context.client.database.keyspace;
    command_ = find_command(args[0])->id;
    texts_.assign(args.begin(), args.end());
    args_.assign(texts_.begin(), texts_.end());
    key_ = args_[source_of(command_)];
    centers_ = centers_in(command_, args_);
    return ask_for_centers(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    if (step_ == Step::store) {
      answer_stored(results, stored_, context.reply);
      return JobNext::done;
    }
    GeoSource source;
    std::optional<codec::Failure> failure;
    if (!read_source(reader, source, failure)) {
      return fail(context, text::kBadResults);
    }
    if (failure) {
      return fail(context, failure_reply(*failure));
    }
    const bool is_as_before = step_ == Step::search && source.is_present == source_.is_present &&
                              source.scores == source_.scores;
    if (is_as_before) {
      return finish(context, reader);
    }
    if (step_ == Step::search && ++attempts_ == context.server.options.attempts_max) {
      return fail(context, text::kTooManyConflicts);
    }
    source_ = std::move(source);
    return search(context);
  }

 private:
  enum class Step : std::uint8_t { centers, search, store };

  static JobNext fail(JobContext& context, std::string_view error) {
    context.reply.error(error);
    return JobNext::done;
  }

  // Reads whether the sorted set exists, and the scores of the possible centres.
  void add_source(JobContext& context) const {
    std::string names;
    for (const base::ByteView center : centers_) {
      codec::append_item(names, center);
    }
    context.call.add({.code = OpCode::exists, .keyspace = keyspace_, .key = key_});
    context.call.add({.code = OpCode::element_get,
                      .keyspace = keyspace_,
                      .flags = kSortedSet,
                      .key = key_,
                      .value = names});
  }

  JobNext ask_for_centers(JobContext& context) {
    step_ = Step::centers;
    add_source(context);
    return JobNext::call;
  }

  bool read_source(ResultReader& results, GeoSource& source,
                   std::optional<codec::Failure>& failure) const {
    ResultValue present;
    ResultValue scores;
    if (!results.take(present) || present.kind != ValueKind::integer || !results.take(scores)) {
      return false;
    }
    source.is_present = present.integer != 0;
    if (scores.kind == ValueKind::failure) {
      failure = static_cast<codec::Failure>(scores.integer);
      return true;
    }
    ResultValue score;
    for (const base::ByteView center : centers_) {
      if (!results.take(score)) {
        return false;
      }
      auto& known = source.scores[std::string(center)];
      if (score.kind == ValueKind::bytes && score.bytes.size() == codec::kScoreBytes) {
        known = codec::decode_score(score.bytes);
      }
    }
    return scores.kind == ValueKind::array;
  }

  JobNext search(JobContext& context) {
    search_ = {};
    const std::string error = read_geo_search(command_, args_, source_, search_);
    if (!error.empty()) {
      return fail(context, error);
    }
    if (!source_.is_present) {
      return answer(context, {});
    }
    step_ = Step::search;
    add_source(context);
    const std::vector<std::string> ranges = score_bounds_of(search_);
    for (const std::string& bounds : ranges) {
      context.call.add(range_between(keyspace_, key_, bounds));
    }
    ranges_ = static_cast<std::uint32_t>(ranges.size());
    return JobNext::call;
  }

  JobNext finish(JobContext& context, ResultReader& results) {
    std::optional<codec::Failure> failure;
    const auto found = find_geo_matches(search_, ranges_, results, failure);
    if (!found || failure) {
      return fail(context, failure ? failure_reply(*failure) : text::kBadResults);
    }
    return answer(context, *found);
  }

  JobNext answer(JobContext& context, const std::vector<GeoMatch>& found) {
    if (!search_.destination) {
      write_geo_matches(search_, found, context.reply);
      return JobNext::done;
    }
    const std::string error = stored_key_error(context.server, *search_.destination, found.size());
    if (!error.empty()) {
      return fail(context, error);
    }
    step_ = Step::store;
    stored_ = found.size();
    context.call.add(
        {.code = OpCode::remove,
         .keyspace = keyspace_,
         .number2 = codec::encode_write_reason(found.empty() ? codec::WriteReason::itself
                                                             : codec::WriteReason::part_of_another),
         .key = *search_.destination});
    if (!found.empty()) {
      const bool is_search = command_ == CommandId::geosearchstore;
      std::string members;
      for (const GeoMatch& member : found) {
        const double score =
            search_.stores_distance ? member.distance / search_.unit : member.score;
        codec::append_item(members, codec::encode_score(score));
        codec::append_item(members, member.name);
      }
      context.call.add(
          {.code = OpCode::sorted_put,
           .keyspace = keyspace_,
           .number2 = codec::encode_write_reason(is_search ? codec::WriteReason::geosearch
                                                           : codec::WriteReason::georadius),
           .key = *search_.destination,
           .value = members});
    }
    return JobNext::call;
  }

  CommandId command_ = CommandId::geosearch;
  model::KeyspaceId keyspace_;
  std::vector<std::string> texts_;
  std::vector<base::ByteView> args_;  // views into texts_
  base::ByteView key_;
  std::vector<base::ByteView> centers_;
  Step step_ = Step::centers;
  GeoSource source_;
  GeoSearch search_;
  std::uint32_t ranges_ = 0;
  std::size_t stored_ = 0;
  std::uint32_t attempts_ = 0;
};

}  // namespace

void answer_stored(base::ByteView results, std::size_t stored, codec::RespWriter& reply) {
  ResultReader reader(results);
  for (ResultValue value; reader.take(value);) {
    if (value.kind == ValueKind::failure) {
      reply.error(failure_reply(static_cast<codec::Failure>(value.integer)));
      return;
    }
  }
  reply.integer(static_cast<std::int64_t>(stored));
}

std::unique_ptr<Job> make_geo_search_job() { return std::make_unique<GeoSearchJob>(); }

}  // namespace ostraka::gateway::resp
