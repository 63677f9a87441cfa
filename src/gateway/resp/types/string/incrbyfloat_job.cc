// INCRBYFLOAT and HINCRBYFLOAT as an optimistic read-modify-write. The gateway computes the sum and
// writes its text with a check that the key or field is unchanged, so replicas never repeat the
// floating-point arithmetic.
#include "codec/command/result_value.h"
#include "codec/command/write_reason.h"
#include "codec/types/collection.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/name_limits.h"
#include "gateway/resp/types/string/float_text.h"

#include <cmath>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

// Increments a string key or a hash field.
class IncrbyfloatJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    keyspace_ = context.client.database.keyspace;
    key_ = args[1];
    increment_ = parse_float(args.back());
    if (args.size() > 3) {
      field_ = args[2];
      if (!increment_) {
        return fail(context, text::kNotFloat);
      }
      if (std::isinf(*increment_)) {
        return fail(context, text::kInfinite);
      }
      if (const auto too_long = member_error(context.server, args[2]); !too_long.empty()) {
        return fail(context, too_long);
      }
    }
    return ask(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    ResultReader reader(results);
    return writing_ ? finish(context, reader) : compute(context, reader);
  }

  bool needs_latest() const override { return true; }

 private:
  static JobNext fail(JobContext& context, std::string_view error) {
    context.reply.error(error);
    return JobNext::done;
  }

  JobNext ask(JobContext& context) {
    writing_ = false;
    if (field_) {
      add_field_read(keyspace_, key_, *field_, context.call);
      return JobNext::call;
    }
    context.call.add({.code = codec::OpCode::key_version, .keyspace = keyspace_, .key = key_});
    context.call.add({.code = codec::OpCode::get, .keyspace = keyspace_, .key = key_});
    return JobNext::call;
  }

  JobNext compute(JobContext& context, ResultReader& results) {
    ResultValue version;
    ResultValue value;
    const auto first = field_ ? base::Result<bool>(true) : results.next(version);
    const auto second = results.next(value);
    if (!first.has_value() || !*first || !second.has_value() || !*second) {
      return fail(context, text::kBadResults);
    }
    if (value.kind == ValueKind::failure) {
      return fail(context, failure_reply(static_cast<codec::Failure>(value.integer)));
    }
    const bool present = value.kind == ValueKind::bytes;
    const auto base = present ? parse_float(value.bytes) : std::optional<long double>(0.0L);
    if (!base || !increment_) {
      return fail(context, field_ ? text::kNotFloatInHash : text::kNotFloat);
    }
    const auto sum = add_floats(*base, *increment_);
    if (!sum) {
      return fail(context, text::kNotFinite);
    }
    sum_ = *sum;
    writing_ = true;
    if (field_) {
      add_field_check(keyspace_, key_, *field_, present ? std::optional(value.bytes) : std::nullopt,
                      context.call);
      add_field_write(keyspace_, key_, *field_, sum_, context.call);
      return JobNext::call;
    }
    context.call.add({.code = codec::OpCode::check_version,
                      .keyspace = keyspace_,
                      .number = version.integer,
                      .key = key_});
    context.call.add({.code = codec::OpCode::set,
                      .keyspace = keyspace_,
                      .flags = codec::kSetKeepTtl,
                      .number2 = increment_event_reason(context.server),
                      .key = key_,
                      .value = sum_});
    return JobNext::call;
  }

  JobNext finish(JobContext& context, ResultReader& results) {
    ResultValue guard;
    const auto more = results.next(guard);
    if (!more.has_value() || !*more) {
      return fail(context, text::kBadResults);
    }
    if (guard.kind == ValueKind::failure) {
      return fail(context, failure_reply(static_cast<codec::Failure>(guard.integer)));
    }
    if (guard.kind != ValueKind::aborted) {
      context.reply.bulk(sum_);
    } else if (++attempts_ < context.server.options.attempts_max) {
      return ask(context);
    } else {
      context.reply.error(text::kTooManyConflicts);
    }
    return JobNext::done;
  }

  model::KeyspaceId keyspace_;
  std::string key_;
  std::optional<std::string> field_;
  std::optional<long double> increment_;
  std::string sum_;
  bool writing_ = false;
  std::uint32_t attempts_ = 0;
};

}  // namespace

std::int64_t increment_event_reason(const ServerContext& server) {
  return codec::encode_write_reason(has_collections(server) ? codec::WriteReason::incrbyfloat
                                                            : codec::WriteReason::itself);
}

void add_field_read(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                    codec::CommandBuilder& call) {
  std::string name;
  codec::append_item(name, field);
  call.add({.code = codec::OpCode::element_get,
            .keyspace = keyspace,
            .flags = codec::flags_for(codec::DataType::hash, codec::kElementSingle),
            .key = key,
            .value = name});
}

void add_field_check(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                     std::optional<base::ByteView> value, codec::CommandBuilder& call) {
  call.add({.code = codec::OpCode::check_element,
            .keyspace = keyspace,
            .flags = value ? 0 : codec::kElementAbsent,
            .key = key,
            .key2 = field,
            .value = value.value_or(base::ByteView())});
}

void add_field_write(model::KeyspaceId keyspace, base::ByteView key, base::ByteView field,
                     base::ByteView value, codec::CommandBuilder& call) {
  std::string pair;
  codec::append_item(pair, field);
  codec::append_item(pair, value);
  call.add({.code = codec::OpCode::element_put,
            .keyspace = keyspace,
            .flags = codec::flags_for(codec::DataType::hash, codec::kElementExpiries),
            .number2 = codec::encode_write_reason(codec::WriteReason::hincrbyfloat),
            .key = key,
            .value = pair});
}

std::unique_ptr<Job> make_incrbyfloat_job() { return std::make_unique<IncrbyfloatJob>(); }

}  // namespace ostraka::gateway::resp
