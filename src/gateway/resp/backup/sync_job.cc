// REPLCONF, and SYNC as `redis-cli --rdb` uses it: streams an RDB file with a snapshot of databases
// 0 to 15. No replication stream follows; for that, see psync/psync_job.cc.
//
// The length is not known in advance, so the file ends with a random EOF mark that is announced
// first. Only a complete file gets its checksum and the mark; after a failure, the error is the
// last thing sent.
#include "codec/rdb/file.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/command/local.h"
#include "gateway/resp/psync/replicas.h"
#include "gateway/resp/script/stored_code.h"
#include "port/cold_read.h"
#include "storage/kv/dump.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

// Each dump holds an engine snapshot, which keeps overwritten data from being dropped.
constexpr std::uint32_t kDumpsMax = 2;

std::string_view refusal_of_sync(const ServerContext& server, const ClientState& client) {
  if (!client.sync.file_only || !client.sync.uses_eof_mark) {
    return "ERR 'sync' is refused to replicas: they follow with PSYNC, whose reply says what is "
           "missing; `redis-cli --rdb FILE` of Redis 6.2 or later fetches a dump";
  }
  if (!client.user->has_all_keys && !client.sync.without_keys) {
    return "NOPERM a dump has all keys, and this user has no permissions to access all of them";
  }
  if (server.moves.is_any_sharded()) {
    return "ERR one of databases 0 to 15 is cut into shards, and no node has all keys: use "
           "`ostraka export` or `ostraka backup`";
  }
  if (server.options.cluster != nullptr || client.database.is_sharded()) {
    return "ERR a dump has databases 0 to 15 only: read a keyspace in shards with SCAN and DUMP";
  }
  if (server.dumps >= kDumpsMax) {
    return "BUSY this node sends two dumps already: try again, or ask another node";
  }
  return {};
}

class SyncJob final : public Job {
 public:
  ~SyncJob() override {
    if (server_ != nullptr) {
      --server_->dumps;
    }
  }

  JobNext start(JobContext& context, Arguments /*words*/) override {
    if (const std::string_view refusal = refusal_of_sync(context.server, context.client);
        !refusal.empty()) {
      context.reply.error(refusal);
      return JobNext::done;
    }
    server_ = &context.server;
    ++server_->dumps;
    context.client.close_after_reply = true;
    database_ = context.client.sync.without_keys ? kDatabases : 0;
    return JobNext::more;
  }

  JobNext resume(JobContext& context, base::ByteView /*results*/) override {
    out_ = &context.reply.out();
    const base::Result<JobNext> next = dump_ == nullptr ? take_dump()
                                       : mark_.empty()  ? begin()
                                                        : proceed();
    if (!next.has_value()) {
      context.reply.error(error_reply(next.error(), Effect::read_only));
    }
    return next.value_or(JobNext::done);
  }

 private:
  // Whether `read` had all its data. If not, the job repeats the call for its next chunk. After
  // JobNext::wait, the output would go to a buffer that is sent after all the chunks.
  template <typename Read>
  bool has_read(Read read) {
    return !cold_.is_waiting() && cold_.attempt(dump_->engine(), read, [] {});
  }

  base::Result<JobNext> take_dump() {
    const base::Instant now = server_->executor.now();
    if (request_ == nullptr) {
      OSTRAKA_ASSIGN(request_, server_->info.ask_for_dump());
      deadline_ = now + server_->options.call_deadline;
    }
    base::Result<std::unique_ptr<kv::Dump>> taken = request_->take();
    if (!taken.has_value() && now < deadline_) {
      return JobNext::more;
    }
    OSTRAKA_ASSIGN(dump_, std::move(taken));
    request_.reset();
    return begin();
  }

  base::Result<JobNext> begin() {
    base::Result<std::vector<std::string>> found;
    if (!has_read([&] { found = libraries_in(*dump_); })) {
      return JobNext::more;
    }
    OSTRAKA_ASSIGN(const auto libraries, std::move(found));
    mark_ = draw_replication_secret(*server_);
    out_->append("$EOF:" + mark_ + "\r\n");
    // redis-cli overwrites an old file without truncating it. This field makes a partial new file
    // invalidate the old checksum even if the keys are the same.
    OSTRAKA_TRY(file_.add_note("ostraka-log-index", std::to_string(dump_->index().value())));
    for (const std::string& code : libraries) {
      OSTRAKA_TRY(file_.add_library(code));
    }
    return JobNext::more;
  }

  base::Result<JobNext> proceed() {
    if (database_ == kDatabases) {
      OSTRAKA_TRY(file_.finish());
      out_->append(mark_);
      return JobNext::done;
    }
    if (!has_read([this] { dump_->read_ahead(keyspace_of(database_)); })) {
      return JobNext::more;
    }
    OSTRAKA_ASSIGN(const bool has_more,
                   dump_->write_more(keyspace_of(database_), database_, file_));
    database_ += has_more ? 0 : 1;
    return JobNext::more;
  }

  ServerContext* server_ = nullptr;  // set once this job counts in ServerContext::dumps
  std::unique_ptr<DumpRequest> request_;
  base::Instant deadline_;  // of the request
  std::unique_ptr<kv::Dump> dump_;
  port::ColdRead cold_;
  std::uint32_t database_ = 0;
  std::string mark_;
  std::string* out_ = nullptr;  // valid during resume()
  rdb::FileWriter file_{[this](base::ByteView bytes) {
    out_->append(bytes);
    return base::Status();
  }};
};

}  // namespace

void answer_replconf(LocalContext& context, Arguments args, codec::RespWriter& reply) {
  if (args.size() % 2 == 0) {
    reply.error(text::kSyntax);
    return;
  }
  SyncOptions wishes = context.client.sync;
  for (std::size_t i = 1; i < args.size(); i += 2) {
    const base::ByteView value = args[i + 1];
    if (equals_ignoring_case(args[i], "capa")) {
      wishes.uses_eof_mark = wishes.uses_eof_mark || equals_ignoring_case(value, "eof");
      wishes.takes_new_id = wishes.takes_new_id || equals_ignoring_case(value, "psync2");
    } else if (equals_ignoring_case(args[i], "listening-port")) {
      wishes.listening_port =
          static_cast<std::uint16_t>(codec::parse_resp_unsigned(value).value_or(0));
    } else if (equals_ignoring_case(args[i], "rdb-only") && (value == "0" || value == "1")) {
      wishes.file_only = value == "1";
    } else if (equals_ignoring_case(args[i], "rdb-filter-only") &&
               equals_ignoring_case(value, "functions")) {
      wishes.without_keys = true;
    } else if (!equals_ignoring_case(args[i], "ip-address")) {  // INFO shows the peer's address
      reply.error(fmt::format("ERR Unrecognized REPLCONF option: {}", args[i]));
      return;
    }
  }
  context.client.sync = wishes;
  reply.simple("OK");
}

std::unique_ptr<Job> make_sync_job() { return std::make_unique<SyncJob>(); }

}  // namespace ostraka::gateway::resp
