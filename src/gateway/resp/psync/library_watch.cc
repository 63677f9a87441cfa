#include "gateway/resp/psync/library_watch.h"

#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "gateway/resp/script/function_store.h"

namespace ostraka::gateway::resp {
namespace {

constexpr base::Duration kLibraryPollDeadline = base::Duration::seconds(5);
constexpr std::int64_t kPolledLibrariesPerCall = 100;

}  // namespace

void LibraryWatch::poll() {
  if (!is_polling_) {
    ask(std::nullopt);
  }
}

void LibraryWatch::ask(std::optional<base::ByteView> from) {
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
  is_polling_ = true;
  calls_.ask(std::move(command), executor_.now() + kLibraryPollDeadline,
             [this](const base::Result<std::string>& results) {
               is_polling_ = false;
               on_results(results.value_or(""));
             });
}

void LibraryWatch::on_results(base::ByteView results) {
  codec::ResultReader reader(results);
  codec::ResultValue version;
  if (!reader.take(version) || version.kind != codec::ValueKind::integer ||
      version.integer == published_version_) {
    return;
  }
  codec::ResultValue value;
  codec::ResultValue next;
  if (reader.remaining() == 0 || version.integer != read_version_) {
    read_version_ = version.integer;
    read_.clear();
    ask(library_key({}));
    return;
  }
  if (!reader.take(value) || !reader.take(next) || !reader.take(value)) {
    return;
  }
  for (codec::ResultValue key; reader.take(key) && reader.take(value);) {
    std::optional<Library> library = decode_library(value.bytes);
    if (!library.has_value()) {
      publish(base::fail(base::ErrorCode::corruption, "a library of functions"));
      return;
    }
    read_.push_back(std::move(library->code));
  }
  next.kind == codec::ValueKind::bytes ? ask(next.bytes) : publish(std::exchange(read_, {}));
}

void LibraryWatch::publish(base::Result<Sources> sources) {
  published_version_ = read_version_;
  changed_ = std::move(sources);
  on_change_();
}

}  // namespace ostraka::gateway::resp
