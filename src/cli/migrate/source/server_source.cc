#include "cli/migrate/source/server_source.h"

#include "cli/migrate/dump/dump_keys.h"
#include "cli/migrate/follow/replication_source.h"
#include "cli/terminal/progress.h"
#include "cli/terminal/report.h"
#include "codec/rdb/file.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

namespace ostraka::migrate {
namespace {

base::Status fetch_key_by_key(const client::RedisServer& server, DumpFile& file) {
  console::Progress progress;
  OSTRAKA_ASSIGN(client::RedisClient client, server.connect(base::Duration::seconds(60)));
  rdb::FileWriter writer([&file](base::ByteView bytes) { return file.write(bytes); });
  OSTRAKA_TRY(copy_keys(client, writer, [&progress](const CopiedKeys& copied) {
    if (progress.is_due()) {
      progress.show(fmt::format("{} keys read", copied.keys));
    }
  }));
  return writer.finish();
}

base::Status fetch_dump(const client::RedisServer& server, DumpFile& file, const std::string& spool,
                        LiveImport* following, bool is_key_by_key) {
  if (is_key_by_key && following == nullptr) {
    console::print_error(fmt::format(
        "the keys of {} are read one by one, without a consistent snapshot", server.address));
    return fetch_key_by_key(server, file);
  }
  auto source = std::make_unique<ReplicationSource>();
  const base::Status begun = source->begin(server);
  if (begun.has_value()) {
    console::Progress progress;
    OSTRAKA_TRY(source->receive([&file](base::ByteView bytes) { return file.write(bytes); },
                                [&progress](std::uint64_t bytes, std::optional<std::uint64_t> of) {
                                  if (progress.is_due()) {
                                    progress.show(fmt::format(
                                        "{} MB{} received", bytes >> 20U,
                                        of ? fmt::format(" of {} MB", *of >> 20U) : ""));
                                  }
                                }));
    return following != nullptr ? following->add(std::move(source), spool) : base::Status();
  }
  if (begun.error().code != base::ErrorCode::unsupported) {
    return begun;
  }
  if (following != nullptr) {
    return base::fail(
        base::ErrorCode::unsupported,
        "it does not accept a replica, so it cannot be followed: " + begun.error().context);
  }
  return base::fail(
      base::ErrorCode::unsupported,
      fmt::format("it does not accept a replica ({}), so it provides no snapshot; nothing was "
                  "written. Import an RDB file, or stop its writers and add --key-by-key",
                  begun.error().context));
}

}  // namespace

base::Result<SourceParts> fetch_dumps(std::span<const client::RedisServer> servers,
                                      const std::string& spool, LiveImport* following,
                                      bool is_key_by_key) {
  SourceParts parts;
  for (const client::RedisServer& server : servers) {
    SourcePart part{.name = server.address, .file = {}};
    OSTRAKA_ASSIGN(part.file, DumpFile::make_temporary(spool));
    if (const base::Status fetched = fetch_dump(server, part.file, spool, following, is_key_by_key);
        !fetched.has_value()) {
      return base::fail(fetched.error().code, server.address + ": " + fetched.error().context);
    }
    OSTRAKA_ASSIGN(part.bytes, part.file.map());
    parts.push_back(std::move(part));
  }
  return parts;
}

}  // namespace ostraka::migrate
