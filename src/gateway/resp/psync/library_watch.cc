#include "gateway/resp/psync/library_watch.h"

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "gateway/resp/script/function_store.h"

namespace ostraka::gateway::resp {
namespace {

constexpr base::Duration kLibraryPollDeadline = base::Duration::seconds(5);
constexpr std::int64_t kPolledLibrariesPerCall = 100;

// Without `from`, it asks only for the version.
codec::CommandBuilder library_poll(const std::optional<std::string>& from) {
  codec::CommandBuilder command;
  command.add(
      {.code = codec::OpCode::key_version, .keyspace = kFunctionKeyspace, .key = kVersionKey});
  if (from.has_value()) {
    command.add({.code = codec::OpCode::scan,
                 .keyspace = kFunctionKeyspace,
                 .flags = codec::kScanWithValues,
                 .number = kPolledLibrariesPerCall,
                 .key = *from,
                 .key2 = "m"});  // just past the last library row
  }
  return command;
}

}  // namespace

void LibraryWatch::poll() {
  if (poll_.empty()) {
    poll_.spawn(read_if_changed());
  }
}

port::Task<> LibraryWatch::read_if_changed() {
  std::optional<std::string> from;
  std::optional<std::int64_t> read_version;
  Sources read;
  while (true) {
    const base::Result<std::string> results =
        co_await shards_.call(library_poll(from), executor_.now() + kLibraryPollDeadline);
    if (!results.has_value()) {
      co_return;
    }
    codec::ResultReader reader(*results);
    codec::ResultValue version;
    if (!reader.take(version) || version.kind != codec::ValueKind::integer ||
        version.integer == published_version_) {
      co_return;
    }
    if (version.integer != read_version) {  // all pages must be of one version
      read_version = version.integer;
      read.clear();
      from = library_key({});
      continue;
    }
    codec::ResultValue value;
    codec::ResultValue next;
    if (!reader.take(value) || !reader.take(next) || !reader.take(value)) {
      co_return;
    }
    for (codec::ResultValue key; reader.take(key) && reader.take(value);) {
      std::optional<Library> library = decode_library(value.bytes);
      if (!library.has_value()) {
        publish(version.integer, base::fail(base::ErrorCode::corruption, "a library of functions"));
        co_return;
      }
      read.push_back(std::move(library->code));
    }
    if (next.kind != codec::ValueKind::bytes) {
      publish(version.integer, std::move(read));
      co_return;
    }
    from = next.bytes;
  }
}

void LibraryWatch::publish(std::int64_t version, base::Result<Sources> sources) {
  published_version_ = version;
  changed_ = std::move(sources);
  on_change_();
}

}  // namespace ostraka::gateway::resp
