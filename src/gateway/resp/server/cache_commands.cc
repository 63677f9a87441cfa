#include "gateway/resp/server/cache_commands.h"

#include "codec/command/cache_text.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/databases.h"

#include <cstdint>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

model::KeyspaceId selected_keyspace(const ServerContext& server, const ClientState& client) {
  return current_database(server, client.database).keyspace;
}

struct CacheSettingValues {
  std::optional<std::uint64_t> bytes;
  std::optional<model::EvictionPolicy> policy;

  // Returns Redis' reason for refusing the value, or an empty string.
  std::string parse(base::ByteView name, base::ByteView value) {
    if (equals_ignoring_case(name, kMaxMemory)) {
      bytes = codec::parse_memory_value(value);
      return bytes.has_value() ? "" : "argument must be a memory value";
    }
    policy = codec::parse_eviction_policy(value);
    return policy.has_value() ? ""
                              : "argument(s) must be one of the following: " +
                                    std::string(codec::kEvictionPolicyNames);
  }
};

// Waits for one callback of CacheControl, which may outlive the connection.
template <typename Outcome>
class CacheJob : public Job {
 public:
  void wait(port::Closure wake) final {
    if (call_->outcome.has_value()) {
      wake();
    } else {
      call_->wake = std::move(wake);
    }
  }

 protected:
  [[nodiscard]] std::move_only_function<void(Outcome)> callback() {
    return [weak = std::weak_ptr(call_)](Outcome outcome) {
      if (const auto call = weak.lock(); call != nullptr) {
        call->outcome.emplace(std::move(outcome));
        if (call->wake != nullptr) {
          call->wake();
        }
      }
    };
  }
  [[nodiscard]] const Outcome& outcome() const { return *call_->outcome; }
  void keep(base::ByteView word) { words_.emplace_back(word); }
  [[nodiscard]] std::vector<base::ByteView> kept() const { return {words_.begin(), words_.end()}; }

 private:
  struct Call {
    std::optional<Outcome> outcome;
    port::Closure wake;
  };

  const std::shared_ptr<Call> call_ = std::make_shared<Call>();
  std::vector<std::string> words_;
};

// The node's own settings in the same command are checked first and changed last, so that a
// refusal changes nothing.
class ConfigSetJob final : public CacheJob<base::Status> {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    LocalContext local{.server = context.server, .client = context.client};
    std::string error = check_config_set(local, args);
    CacheSettingValues values;
    for (std::size_t i = 0; i < args.size() && error.empty(); i += 2) {
      if (i == 0 || !is_cache_setting(args[i])) {
        keep(args[i]);
        keep(args[i + 1]);
      } else if (const std::string why = values.parse(args[i], args[i + 1]); !why.empty()) {
        error = refusal_of_setting(args[i], why);
      }
    }
    if (error.empty() && context.client.database.is_suspended) {
      error = text::kNoDatabase;
    }
    if (!error.empty()) {
      context.reply.error(error);
      return JobNext::done;
    }
    name_ = values.bytes.has_value() ? kMaxMemory : kMaxMemoryPolicy;
    context.server.options.caches->change(selected_keyspace(context.server, context.client),
                                          values.bytes, values.policy, callback());
    return JobNext::wait;
  }

  JobNext resume(JobContext& context, base::ByteView /*results*/) override {
    if (outcome().has_value()) {
      LocalContext local{.server = context.server, .client = context.client};
      answer_config_set(local, kept(), context.reply);
      return JobNext::done;
    }
    const base::Error& error = outcome().error();
    const bool is_refusal = error.code == base::ErrorCode::invalid_argument ||
                            error.code == base::ErrorCode::unsupported;
    context.reply.error(is_refusal ? refusal_of_setting(name_, error.context)
                                   : error_reply(error, Effect::may_write));
    return JobNext::done;
  }

 private:
  std::string_view name_;
};

class InfoJob final : public CacheJob<std::optional<CacheControl::Usage>> {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    LocalContext local{.server = context.server, .client = context.client};
    if (selected_cache_limit(local).bytes == 0) {
      answer_info(local, args, context.reply);
      return JobNext::done;
    }
    for (const base::ByteView word : args) {
      keep(word);
    }
    context.server.options.caches->usage(selected_keyspace(context.server, context.client),
                                         callback());
    return JobNext::wait;
  }

  JobNext resume(JobContext& context, base::ByteView /*results*/) override {
    LocalContext local{.server = context.server, .client = context.client};
    write_info(local, kept(), outcome(), context.reply);
    return JobNext::done;
  }
};

}  // namespace

model::CacheLimit selected_cache_limit(const LocalContext& context) {
  const CacheControl* const caches = context.server.options.caches;
  return caches == nullptr ? model::CacheLimit()
                           : caches->limit_of(selected_keyspace(context.server, context.client));
}

bool is_cache_setting(base::ByteView name) {
  return equals_ignoring_case(name, kMaxMemory) || equals_ignoring_case(name, kMaxMemoryPolicy);
}

std::string cache_setting_of(const LocalContext& context, base::ByteView name) {
  const model::CacheLimit limit = selected_cache_limit(context);
  return equals_ignoring_case(name, kMaxMemory)
             ? std::to_string(limit.bytes)
             : std::string(codec::eviction_policy_name(limit.policy));
}

std::string cache_setting_error(const LocalContext& context, base::ByteView name,
                                base::ByteView value) {
  CacheSettingValues values;
  if (std::string why = values.parse(name, value); !why.empty()) {
    return why;
  }
  const model::CacheLimit limit = selected_cache_limit(context);
  if (values.bytes.value_or(limit.bytes) == limit.bytes &&
      values.policy.value_or(limit.policy) == limit.policy) {
    return {};
  }
  return context.server.options.caches == nullptr ? "can't set immutable config"
                                                  : "it cannot be changed inside MULTI";
}

bool is_config_set_local(const ServerContext& server, Arguments args) {
  for (std::size_t i = 2; i < args.size() && server.options.caches != nullptr; i += 2) {
    if (is_cache_setting(args[i])) {
      return false;
    }
  }
  return true;
}

// Health checks ask for other sections, and must not wait for a shard without a leader.
bool is_info_local(const ServerContext& server, Arguments args) {
  bool shows_usage = args.size() == 1;
  for (const base::ByteView name : args.subspan(1)) {
    for (const std::string_view section : {"memory", "stats", "default", "all", "everything"}) {
      shows_usage = shows_usage || equals_ignoring_case(name, section);
    }
  }
  return !shows_usage || server.options.caches == nullptr || !server.options.caches->has_limits();
}

std::unique_ptr<Job> make_config_set_job() { return std::make_unique<ConfigSetJob>(); }

std::unique_ptr<Job> make_info_job() { return std::make_unique<InfoJob>(); }

}  // namespace ostraka::gateway::resp
