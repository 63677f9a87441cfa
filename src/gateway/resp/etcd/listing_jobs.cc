// KEYS, SCAN and DBSIZE in an etcd keyspace.
#include "base/glob.h"
#include "codec/etcd/internal_messages.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/etcd/etcd_job.h"

#include <cstddef>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::int64_t kKeysPerRangeStep = 1000;

// Reads the keys that start with the pattern's literal prefix, at one revision. SCAN returns them
// all at once, which its contract allows, and so needs no cursor.
class EtcdListingJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments args) override {
    if (id() == CommandId::keys) {
      pattern_ = args[1];
    } else if (const std::string_view error = read_scan_options(args); !error.empty()) {
      return fail(context, error);
    }
    const std::string prefix = pattern_.substr(0, pattern_.find_first_of("*?[\\"));
    step_.range = {.key = prefix.empty() ? std::string(1, '\0') : prefix,
                   .range_end = end_of_prefix(prefix),
                   .limit = kKeysPerRangeStep,
                   .keys_only = true};
    step_.stop_at_limit = true;
    return send(context, etcd::CommandKind::range_step, etcd::encode(step_));
  }

  [[nodiscard]] std::size_t held_bytes() const override { return listed_.size(); }

 private:
  // Returns the error reply, or an empty string.
  std::string_view read_scan_options(Arguments args) {
    if (args[1] != "0") {
      return "ERR invalid cursor";
    }
    if (args.size() % 2 != 0) {
      return text::kSyntax;
    }
    for (std::size_t i = 2; i < args.size(); i += 2) {
      const base::ByteView value = args[i + 1];
      if (equals_ignoring_case(args[i], "match")) {
        pattern_ = value;
      } else if (equals_ignoring_case(args[i], "type")) {
        wants_strings_ = equals_ignoring_case(value, "string");
      } else if (!equals_ignoring_case(args[i], "count")) {
        return text::kSyntax;
      } else if (const auto count = codec::parse_resp_integer(value); !count || *count < 1) {
        return count ? text::kSyntax : text::kNotInteger;
      }
    }
    return {};
  }

  JobNext on_response(JobContext& context, base::ByteView body) override {
    etcd::RangeStepResponse step;
    if (!unpack(context, body, step)) {
      return JobNext::done;
    }
    codec::RespWriter listed(listed_, context.reply.protocol());
    for (const etcd::KeyValue& each : step.kvs) {
      if (wants_strings_ && base::glob_matches(pattern_, each.key)) {
        listed.bulk(each.key);
        ++count_;
      }
    }
    if (listed_.size() > context.server.options.connection.output_bytes_max) {
      return fail(context,
                  "ERR the reply is larger than a client may be sent, use a longer prefix");
    }
    if (!step.next_key.empty()) {
      step_.range.revision = step.revision;
      step_.resume_key = std::move(step.next_key);
      return send(context, etcd::CommandKind::range_step, etcd::encode(step_));
    }
    if (id() == CommandId::scan) {
      context.reply.array(2);
      context.reply.bulk("0");
    }
    context.reply.array(count_);
    context.reply.out().append(listed_);
    return JobNext::done;
  }

  std::string pattern_ = "*";
  bool wants_strings_ = true;
  etcd::RangeStepRequest step_;
  std::string listed_;
  std::size_t count_ = 0;
};

// Uses check_watch, which returns the status only to a user who may read all keys.
class EtcdDbsizeJob final : public EtcdJob {
 public:
  using EtcdJob::EtcdJob;

  JobNext start(JobContext& context, Arguments /*args*/) override {
    const std::string zero(1, '\0');
    return send(context, etcd::CommandKind::check_watch,
                etcd::encode(etcd::WatchCreateRequest{.key = zero, .range_end = zero}));
  }

 private:
  JobNext on_response(JobContext& context, base::ByteView body) override {
    if (etcd::StoreStatus status; unpack(context, body, status)) {
      context.reply.integer(static_cast<std::int64_t>(status.key_count));
    }
    return JobNext::done;
  }
};

}  // namespace

std::unique_ptr<Job> make_etcd_listing_job(CommandId id) {
  return std::make_unique<EtcdListingJob>(id);
}

std::unique_ptr<Job> make_etcd_dbsize_job(CommandId id) {
  return std::make_unique<EtcdDbsizeJob>(id);
}

}  // namespace ostraka::gateway::resp
