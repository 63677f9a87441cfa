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
  if (server.options.serves_one_keyspace() || client.database.is_sharded()) {
    return "ERR a dump has databases 0 to 15 only: read a keyspace in shards with SCAN and DUMP";
  }
  if (!client.sync.without_keys && !server.router.knows_databases()) {
    return text::kDatabaseEarly;
  }
  if (!client.sync.without_keys && !server.router.created_databases().empty()) {
    return "ERR a dump would lack the keyspaces outside databases 0 to 15: use `ostraka export`";
  }
  if (server.dumps >= kDumpsMax) {
    return "BUSY this node sends two dumps already: try again, or ask another node";
  }
  return {};
}

// Counts a dump in ServerContext::dumps, also if its job is cancelled.
class CountedDump {
 public:
  explicit CountedDump(ServerContext& server) : server_(server) { ++server_.dumps; }
  CountedDump(const CountedDump&) = delete;
  CountedDump& operator=(const CountedDump&) = delete;
  ~CountedDump() { --server_.dumps; }

 private:
  ServerContext& server_;
};

port::Task<base::Result<std::unique_ptr<kv::Dump>>> take_dump(JobContext* job) {
  const base::Instant deadline = job->server.executor.now() + job->server.options.call_deadline;
  OSTRAKA_CO_ASSIGN(const std::unique_ptr<DumpRequest> request, job->server.info.ask_for_dump());
  while (true) {
    base::Result<std::unique_ptr<kv::Dump>> taken = request->take();
    if (taken.has_value() || job->server.executor.now() >= deadline) {
      co_return taken;
    }
    co_await job->next_chunk();
  }
}

// Repeats `read` until it has all its data. It polls, because the job may write to the output only
// after next_chunk().
template <typename Read>
port::Task<> read_from_dump(JobContext* job, kv::Dump* dump, Read read) {
  port::ColdRead cold;
  while (cold.is_waiting() || !cold.attempt(dump->engine(), read, [] {})) {
    co_await job->next_chunk();
  }
}

port::Task<base::Status> stream_dump(JobContext* job, std::string* out) {
  OSTRAKA_CO_ASSIGN(const std::unique_ptr<kv::Dump> dump, co_await take_dump(job));
  rdb::FileWriter file{[out](base::ByteView bytes) {
    out->append(bytes);
    return base::Status();
  }};
  base::Result<std::vector<std::string>> found;
  co_await read_from_dump(job, dump.get(), [&] { found = libraries_in(*dump); });
  OSTRAKA_CO_ASSIGN(const auto libraries, std::move(found));
  const std::string mark = draw_replication_secret(job->server);
  out->append("$EOF:" + mark + "\r\n");
  // redis-cli overwrites an old file without truncating it. This field makes a partial new file
  // invalidate the old checksum even if the keys are the same.
  OSTRAKA_CO_TRY(file.add_note("ostraka-log-index", std::to_string(dump->index().value())));
  for (const std::string& code : libraries) {
    OSTRAKA_CO_TRY(file.add_library(code));
  }
  co_await job->next_chunk();
  for (std::uint32_t database = 0; database < kDatabases && !job->client.sync.without_keys;) {
    co_await read_from_dump(job, dump.get(), [&] { dump->read_ahead(keyspace_of(database)); });
    OSTRAKA_CO_ASSIGN(const bool has_more, dump->write_more(keyspace_of(database), database, file));
    database += has_more ? 0 : 1;
    co_await job->next_chunk();
  }
  OSTRAKA_CO_TRY(file.finish());
  out->append(mark);
  co_return {};
}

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
      // Redis does not tell its version, but has this capability since 8.0.
      wishes.has_field_ttls =
          wishes.has_field_ttls || equals_ignoring_case(value, "rdb-channel-repl");
    } else if (equals_ignoring_case(args[i], "version")) {  // only Valkey sends it
      wishes.has_field_ttls =
          codec::parse_resp_unsigned(value.substr(0, value.find('.'))).value_or(0) >= 9;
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

JobTask<> run_sync(JobContext* job, Arguments /*args*/) {
  OSTRAKA_CO_TRY(reject_if(refusal_of_sync(job->server, job->client)));
  const CountedDump counted(job->server);
  job->client.close_after_reply = true;
  std::string* const out = co_await job->next_chunk();
  const base::Status sent = co_await stream_dump(job, out);
  if (!sent.has_value()) {
    codec::RespWriter(*out, job->reply.protocol())
        .error(error_reply(sent.error(), Effect::read_only));
  }
  co_return {};
}

}  // namespace ostraka::gateway::resp
