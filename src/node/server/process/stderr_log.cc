#include "node/server/process/stderr_log.h"

#include "node/server/json_log.h"

#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <string_view>
#include <utility>

namespace ostraka::server {

namespace {

spdlog::level::level_enum threshold_of(const std::string& level) {
  return level == "warning" ? spdlog::level::warn
         : level == "error" ? spdlog::level::err
                            : spdlog::level::from_str(level);
}

// Needs no mutex, because write_json_record() has its own.
class JsonSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& record) override {
    const spdlog::string_view_t level = spdlog::level::to_string_view(record.level);
    write_json_record({level.data(), level.size()}, {record.payload.data(), record.payload.size()});
  }
  void flush_() override {}
};

spdlog::sink_ptr make_sink() {
  if (is_json_log()) {
    return std::make_shared<JsonSink>();
  }
  return std::make_shared<spdlog::sinks::stderr_sink_mt>();
}

}  // namespace

StderrLog::StderrLog(const std::string& level)
    : logger_(std::make_unique<spdlog::logger>("ostraka", make_sink())) {
  logger_->set_level(threshold_of(level));
  logger_->set_pattern("%Y-%m-%dT%H:%M:%S.%e%z %l %v");
  logger_->flush_on(spdlog::level::debug);
}

StderrLog::~StderrLog() = default;

void StderrLog::write(node::LogLevel level, std::string_view line) {
  switch (level) {
    case node::LogLevel::debug:
      logger_->debug("{}", line);
      break;
    case node::LogLevel::info:
      logger_->info("{}", line);
      break;
    case node::LogLevel::warning:
      logger_->warn("{}", line);
      break;
    case node::LogLevel::error:
      logger_->error("{}", line);
      break;
  }
}

}  // namespace ostraka::server
