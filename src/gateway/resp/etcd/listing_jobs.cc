// KEYS, SCAN and DBSIZE in an etcd keyspace.
#include "base/glob.h"
#include "codec/etcd/internal_messages.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/etcd/etcd_job.h"

#include <cstddef>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::int64_t kKeysPerRangeStep = 1000;

struct EtcdKeyFilter {
  base::ByteView pattern = "*";
  bool wants_strings = true;
};

// Returns the error reply, or an empty string.
std::string read_etcd_scan(Arguments args, EtcdKeyFilter& filter) {
  ArgumentCursor in(args.subspan(1));
  in.require(in.take("0"), "ERR invalid cursor");
  in.require(args.size() % 2 == 0);
  while (in.has_more()) {
    if (in.take("match", 1)) {
      filter.pattern = in.word();
    } else if (in.take("type", 1)) {
      filter.wants_strings = equals_ignoring_case(in.word(), "string");
    } else if (in.take("count", 1)) {
      in.require(in.integer() >= 1);
    } else {
      in.fail();
    }
  }
  return in.error();
}

}  // namespace

// Reads the keys that start with the pattern's literal prefix, at one revision. SCAN returns them
// all at once, which its contract allows, and so needs no cursor.
JobTask<> run_etcd_listing(JobContext* job, Arguments args) {
  EtcdKeyFilter filter;
  if (job->id == CommandId::keys) {
    filter.pattern = args[1];
  } else {
    OSTRAKA_CO_TRY(reject_if(read_etcd_scan(args, filter)));
  }
  const std::string prefix = base::glob_prefix(filter.pattern);
  etcd::RangeStepRequest request;
  request.range = {.key = prefix.empty() ? std::string(1, '\0') : prefix,
                   .range_end = end_of_prefix(prefix),
                   .limit = kKeysPerRangeStep,
                   .keys_only = true};
  request.stop_at_limit = true;
  std::string listed;
  std::size_t count = 0;
  while (true) {
    OSTRAKA_CO_ASSIGN(auto step, co_await call_etcd<etcd::RangeStepResponse>(
                                     job, etcd::CommandKind::range_step, etcd::encode(request)));
    for (const etcd::KeyValue& each : step.kvs) {
      if (filter.wants_strings && base::glob_matches(filter.pattern, each.key)) {
        codec::RespWriter(listed, job->reply.protocol()).bulk(each.key);
        ++count;
      }
    }
    if (listed.size() > job->server.options.connection.output_bytes_max) {
      co_return reject("ERR the reply is larger than a client may be sent, use a longer prefix");
    }
    if (step.next_key.empty()) {
      break;
    }
    job->held_bytes = listed.size();
    request.range.revision = step.revision;
    request.resume_key = std::move(step.next_key);
  }
  if (job->id == CommandId::scan) {
    job->reply.array(2);
    job->reply.bulk("0");
  }
  job->reply.array(count);
  job->reply.out().append(listed);
  co_return {};
}

// Uses check_watch, which returns the status only to a user who may read all keys.
JobTask<> run_etcd_dbsize(JobContext* job, Arguments /*args*/) {
  const std::string zero(1, '\0');
  const etcd::WatchCreateRequest request{.key = zero, .range_end = zero};
  OSTRAKA_CO_ASSIGN(const auto status,
                    co_await call_etcd<etcd::StoreStatus>(job, etcd::CommandKind::check_watch,
                                                          etcd::encode(request)));
  job->reply.integer(static_cast<std::int64_t>(status.key_count));
  co_return {};
}

}  // namespace ostraka::gateway::resp
