// FUNCTION LOAD, DELETE, RESTORE, LIST, STATS and DUMP. Each reads all libraries. Changes are
// optimistic: the write checks that no other change has happened since, and retries otherwise.
#include "base/glob.h"
#include "codec/command/result_value.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"
#include "gateway/resp/script/function_dump.h"
#include "gateway/resp/script/function_store.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::RespWriter;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

constexpr std::int64_t kLibrariesPerCall = 16;

class LibrariesJob : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) final {
    if (context.server.options.interpreter == nullptr) {
      return answer_error(context, "ERR this node runs no scripts");
    }
    if (!has_collections(context.server)) {
      return answer_error(context, version_error(context.server, text::kNoScripts));
    }
    if (const std::string error = read_arguments(context, args); !error.empty()) {
      return answer_error(context, error);
    }
    return ask(context);
  }

  JobNext resume(JobContext& context, base::ByteView results) final {
    ResultReader reader(results);
    ResultValue value;
    if (!writing_) {
      return read_page(context, reader);
    }
    if (reader.take(value) && value.kind != ValueKind::aborted) {
      answer(context.reply);
      return JobNext::done;
    }
    if (++attempts_ == context.server.options.attempts_max) {
      return answer_error(context, text::kTooManyConflicts);
    }
    return ask(context);
  }

  bool needs_latest() const final { return true; }

 protected:
  // Parses the arguments after the subcommand. Returns an error reply, or an empty string.
  virtual std::string read_arguments(JobContext& context, Arguments args) = 0;
  // Modifies the libraries. Returns an error reply or an empty string. Not called for pure reads.
  virtual std::string change(JobContext& /*context*/, Libraries& /*libraries*/) { return {}; }
  virtual bool only_reads() const { return false; }
  virtual void answer(RespWriter& reply) = 0;

  [[nodiscard]] const Libraries& stored() const { return stored_; }

 private:
  static JobNext answer_error(JobContext& context, std::string_view error) {
    context.reply.error(error);
    return JobNext::done;
  }

  JobNext ask(JobContext& context) {
    writing_ = false;
    stored_.clear();
    from_ = library_key({});
    return ask_page(context);
  }

  JobNext ask_page(JobContext& context) const {
    context.call.add(
        {.code = OpCode::key_version, .keyspace = kFunctionKeyspace, .key = kVersionKey});
    context.call.add({.code = OpCode::scan,
                      .keyspace = kFunctionKeyspace,
                      .flags = codec::kScanWithValues,
                      .number = kLibrariesPerCall,
                      .key = from_,
                      .key2 = "m"});  // just past the last library row
    return JobNext::call;
  }

  JobNext read_page(JobContext& context, ResultReader& results) {
    ResultValue version;
    ResultValue page;
    ResultValue continuation;
    ResultValue rows;
    bool fits = results.take(version) && results.take(page) && results.take(continuation) &&
                results.take(rows) && rows.kind == ValueKind::array;
    if (fits && stored_.empty()) {
      version_ = version.integer;
    }
    const std::string behind(continuation.bytes);
    for (std::int64_t i = 0; fits && i < rows.integer; i += 2) {
      ResultValue key;
      ResultValue value;
      fits = results.take(key) && results.take(value);
      auto library = fits ? decode_library(value.bytes) : std::nullopt;
      fits = library.has_value();
      if (fits) {
        stored_.emplace(key.bytes.substr(1), std::move(*library));
      }
    }
    if (!fits) {
      return answer_error(context, text::kBadResults);
    }
    if (continuation.kind == ValueKind::bytes) {
      from_ = behind;
      return ask_page(context);
    }
    return write(context);
  }

  JobNext write(JobContext& context) {
    if (only_reads()) {
      answer(context.reply);
      return JobNext::done;
    }
    Libraries wanted = stored_;
    if (const std::string error = change(context, wanted); !error.empty()) {
      return answer_error(context, error);
    }
    writing_ = true;
    context.call.add({.code = OpCode::check_version,
                      .keyspace = kFunctionKeyspace,
                      .number = version_,
                      .key = kVersionKey});
    add_changes(stored_, wanted, context.call);
    return JobNext::call;
  }

  Libraries stored_;
  std::int64_t version_ = 0;
  std::string from_;
  bool writing_ = false;
  std::uint32_t attempts_ = 0;
};

class LoadJob final : public LibrariesJob {
  std::string read_arguments(JobContext& context, Arguments args) override {
    replaces_ = args.size() == 4 && equals_ignoring_case(args[2], "replace");
    if (args.size() > 3 && !replaces_) {
      return "ERR Unknown option given: " + std::string(args[2].substr(0, 64));
    }
    read_ = read_library(*context.server.options.interpreter, args.back());
    return read_.error;
  }
  std::string change(JobContext& /*context*/, Libraries& libraries) override {
    if (!replaces_ && libraries.contains(read_.name)) {
      return "ERR Library '" + read_.name + "' already exists";
    }
    return put_library(read_, libraries);
  }
  void answer(RespWriter& reply) override { reply.bulk(read_.name); }

  bool replaces_ = false;
  ReadLibrary read_;
};

class DeleteJob final : public LibrariesJob {
  std::string read_arguments(JobContext& /*context*/, Arguments args) override {
    name_ = args[2];
    return {};
  }
  std::string change(JobContext& /*context*/, Libraries& libraries) override {
    return libraries.erase(name_) == 0 ? "ERR Library not found" : "";
  }
  void answer(RespWriter& reply) override { reply.simple("OK"); }

  std::string name_;
};

class RestoreJob final : public LibrariesJob {
  enum class Policy : std::uint8_t { append, replace, flush };

  std::string read_arguments(JobContext& context, Arguments args) override {
    if (args.size() > 4) {
      return wrong_subcommand(args);
    }
    if (args.size() == 4 && equals_ignoring_case(args[3], "replace")) {
      policy_ = Policy::replace;
    } else if (args.size() == 4 && equals_ignoring_case(args[3], "flush")) {
      policy_ = Policy::flush;
    } else if (args.size() == 4 && !equals_ignoring_case(args[3], "append")) {
      return "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.";
    }
    const auto codes = read_function_dump(args[2]);
    if (!codes) {
      return "ERR DUMP payload version or checksum are wrong";
    }
    for (const std::string& code : *codes) {
      read_.push_back(read_library(*context.server.options.interpreter, code));
      if (!read_.back().error.empty()) {
        return read_.back().error;
      }
    }
    return {};
  }
  std::string change(JobContext& /*context*/, Libraries& libraries) override {
    if (policy_ == Policy::flush) {
      libraries.clear();
    }
    for (const ReadLibrary& read : read_) {
      if (policy_ == Policy::append && libraries.contains(read.name)) {
        return "ERR Library " + read.name + " already exists";
      }
      if (std::string error = put_library(read, libraries); !error.empty()) {
        return error;
      }
    }
    return {};
  }
  void answer(RespWriter& reply) override { reply.simple("OK"); }

  Policy policy_ = Policy::append;
  std::vector<ReadLibrary> read_;
};

class ListJob final : public LibrariesJob {
  std::string read_arguments(JobContext& /*context*/, Arguments args) override {
    for (std::size_t i = 2; i < args.size(); ++i) {
      if (!with_code_ && equals_ignoring_case(args[i], "withcode")) {
        with_code_ = true;
      } else if (!pattern_ && equals_ignoring_case(args[i], "libraryname")) {
        if (++i == args.size()) {
          return "ERR library name argument was not given";
        }
        pattern_ = args[i];
      } else {
        return "ERR Unknown argument " + std::string(args[i].substr(0, 64));
      }
    }
    return {};
  }
  bool only_reads() const override { return true; }
  void answer(RespWriter& reply) override {
    const auto is_wanted = [this](const auto& entry) {
      return !pattern_ || base::glob_matches(*pattern_, entry.first, base::LetterCase::ignored);
    };
    reply.array(static_cast<std::size_t>(std::ranges::count_if(stored(), is_wanted)));
    for (const auto& entry : stored()) {
      if (is_wanted(entry)) {
        describe(entry.first, entry.second, reply);
      }
    }
  }
  void describe(const std::string& name, const Library& library, RespWriter& reply) const {
    reply.map(with_code_ ? 4 : 3);
    reply.bulk("library_name");
    reply.bulk(name);
    reply.bulk("engine");
    reply.bulk("LUA");
    reply.bulk("functions");
    reply.array(library.functions.size());
    for (const port::ScriptFunction& function : library.functions) {
      reply.map(3);
      reply.bulk("name");
      reply.bulk(function.name);
      reply.bulk("description");
      if (function.description.empty()) {
        reply.null();
      } else {
        reply.bulk(function.description);
      }
      reply.bulk("flags");
      reply.set(function.flags.size());
      for (const std::string& flag : function.flags) {
        reply.simple(flag);
      }
    }
    if (with_code_) {
      reply.bulk("library_code");
      reply.bulk(library.code);
    }
  }

  bool with_code_ = false;
  std::optional<std::string> pattern_;
};

class StatsJob final : public LibrariesJob {
  std::string read_arguments(JobContext& /*context*/, Arguments /*words*/) override { return {}; }
  bool only_reads() const override { return true; }
  void answer(RespWriter& reply) override {
    std::size_t functions = 0;
    for (const auto& [name, library] : stored()) {
      functions += library.functions.size();
    }
    reply.map(2);
    reply.bulk("running_script");
    reply.null();  // a paused script may exist, but is not reported
    reply.bulk("engines");
    reply.map(1);
    reply.bulk("LUA");
    reply.map(2);
    reply.bulk("libraries_count");
    reply.integer(static_cast<std::int64_t>(stored().size()));
    reply.bulk("functions_count");
    reply.integer(static_cast<std::int64_t>(functions));
  }
};

class DumpJob final : public LibrariesJob {
  std::string read_arguments(JobContext& /*context*/, Arguments /*words*/) override { return {}; }
  bool only_reads() const override { return true; }
  void answer(RespWriter& reply) override {
    std::vector<base::ByteView> codes;
    for (const auto& [name, library] : stored()) {
      codes.emplace_back(library.code);
    }
    reply.bulk(dump_functions(codes));
  }
};

class FlushJob final : public LibrariesJob {
  std::string read_arguments(JobContext& /*context*/, Arguments args) override {
    if (args.size() > 3) {
      return wrong_subcommand(args);
    }
    const bool fits = args.size() == 2 || equals_ignoring_case(args[2], "sync") ||
                      equals_ignoring_case(args[2], "async");
    return fits ? "" : "ERR FUNCTION FLUSH only supports SYNC|ASYNC option";
  }
  std::string change(JobContext& /*context*/, Libraries& libraries) override {
    libraries.clear();
    return {};
  }
  void answer(RespWriter& reply) override { reply.simple("OK"); }
};

}  // namespace

std::unique_ptr<Job> make_function_delete_job() { return std::make_unique<DeleteJob>(); }
std::unique_ptr<Job> make_function_dump_job() { return std::make_unique<DumpJob>(); }
std::unique_ptr<Job> make_function_flush_job() { return std::make_unique<FlushJob>(); }
std::unique_ptr<Job> make_function_list_job() { return std::make_unique<ListJob>(); }
std::unique_ptr<Job> make_function_load_job() { return std::make_unique<LoadJob>(); }
std::unique_ptr<Job> make_function_restore_job() { return std::make_unique<RestoreJob>(); }
std::unique_ptr<Job> make_function_stats_job() { return std::make_unique<StatsJob>(); }

}  // namespace ostraka::gateway::resp
