// Parses the TOML configuration file into Flags, and describes Flags under the same names.
#include "base/text_encoding.h"
#include "cluster/json_text.h"
#include "node/server/flags.h"

#include <fmt/format.h>
#include <toml++/toml.h>

#include <string>
#include <string_view>

namespace ostraka::server {

namespace {

class Table {
 public:
  Table(const toml::table& table, const std::string& file) : table_(table), file_(file) {}

  void text(std::string_view key, std::optional<std::string>& out) {
    take(key, "a string", [&out](const toml::node& node) {
      out = node.value_exact<std::string>();
      return out.has_value();
    });
  }
  void number(std::string_view key, std::optional<std::int64_t>& out) {
    take(key, "a number", [&out](const toml::node& node) {
      out = node.value_exact<std::int64_t>();
      return out.has_value();
    });
  }
  // A number is converted to its decimal text.
  void text_or_number(std::string_view key, std::optional<std::string>& out) {
    take(key, "a string or a number", [&out](const toml::node& node) {
      out = node.value_exact<std::string>();
      if (const auto number = node.value_exact<std::int64_t>(); number.has_value()) {
        out = std::to_string(*number);
      }
      return out.has_value();
    });
  }
  void flag(std::string_view key, std::optional<bool>& out) {
    take(key, "true or false", [&out](const toml::node& node) {
      out = node.value_exact<bool>();
      return out.has_value();
    });
  }
  // The key under which the file gives a setting that has two names. Giving both is an error.
  [[nodiscard]] std::string_view either(std::string_view key, std::string_view alias) {
    const toml::node* aliased = table_.get(alias);
    if (aliased == nullptr) {
      return key;
    }
    if (table_.contains(key) && problem_.empty()) {
      problem_ = fmt::format("{}:{}: '{}' is an alias of '{}'; set only one of them", file_,
                             aliased->source().begin.line, alias, key);
    }
    return alias;
  }
  // A key that no setting has read is also an error.
  [[nodiscard]] std::string problem() const {
    if (!problem_.empty()) {
      return problem_;
    }
    for (const auto& [key, node] : table_) {
      bool known = false;
      for (const std::string_view each : known_) {
        known = known || each == key.str();
      }
      if (!known) {
        return fmt::format("{}:{}: unknown key '{}' (the keys are the names of the flags)", file_,
                           node.source().begin.line, key.str());
      }
    }
    return {};
  }

 private:
  template <typename Take>
  void take(std::string_view key, const char* expected, const Take& take_value) {
    known_.push_back(key);
    const toml::node* node = table_.get(key);
    if (node != nullptr && !take_value(*node) && problem_.empty()) {
      problem_ =
          fmt::format("{}:{}: '{}' must be {}", file_, node->source().begin.line, key, expected);
    }
  }

  const toml::table& table_;
  const std::string& file_;
  std::vector<std::string_view> known_;
  std::string problem_;
};

// Has the interface of Table, but collects the values that are set.
class FlagDescription {
 public:
  void text(std::string_view key, const std::optional<std::string>& value) {
    // By name, so that a future flag with a secret is covered too.
    const bool is_secret = (key.contains("pass") || key.contains("secret") ||
                            key.contains("token") || key.contains("key")) &&
                           !key.ends_with("-file");
    add(key, is_secret && value.has_value() ? std::optional<std::string>("(redacted)") : value);
  }
  void text_or_number(std::string_view key, const std::optional<std::string>& value) {
    text(key, value);
  }
  void number(std::string_view key, std::optional<std::int64_t> value) { add(key, value); }
  void flag(std::string_view key, std::optional<bool> value) { add(key, value); }
  [[nodiscard]] static std::string_view either(std::string_view key, std::string_view /*alias*/) {
    return key;
  }
  [[nodiscard]] std::string json() const { return cluster::to_text(values_); }

 private:
  template <typename Value>
  void add(std::string_view key, const std::optional<Value>& value) {
    if (value.has_value()) {
      values_[std::string(key)] = *value;
    }
  }

  nlohmann::ordered_json values_ = nlohmann::ordered_json::object();
};

template <typename Visitor>
void visit_etcd_flags(Visitor& table, Flags& out) {
  table.text("etcd", out.etcd);
  table.text("advertise-etcd", out.advertise_etcd);
  table.text("etcd-tls", out.etcd_tls);
  table.text("etcd-progress-interval", out.etcd_progress_interval);
  table.number("etcd-max-request-bytes", out.etcd_max_request_bytes);
  table.number("etcd-max-txn-ops", out.etcd_max_txn_ops);
  table.text("etcd-client-names", out.etcd_client_names);
}

// Passes every flag and its name to `table`.
template <typename Visitor>
void visit_flags(Visitor& table, Flags& out) {
  table.text("name", out.name);
  table.text("data-dir", out.data_dir);
  table.text("peer", out.peer);
  table.text("advertise", out.advertise);
  table.text("cluster", out.cluster);
  table.text("engine", out.engine);
  table.text("join", out.join);
  table.text("discover", out.discover);
  table.text("redis", out.redis);
  table.text("http", out.http);
  table.text("redis-tls", out.redis_tls);
  table.text("http-tls", out.http_tls);
  table.text("tls-cert-file", out.tls_cert_file);
  table.text("tls-key-file", out.tls_key_file);
  table.text("tls-ca-cert-file", out.tls_ca_cert_file);
  table.text("tls-auth-clients", out.tls_auth_clients);
  table.text("peer-tls", out.peer_tls);
  table.text("redis-cluster-tls", out.redis_cluster_tls);
  table.number("reactors", out.reactors);
  table.text("requirepass", out.requirepass);
  table.text("requirepass-file", out.requirepass_file);
  table.text("aclfile", out.aclfile);
  table.text("audit-dir", out.audit_dir);
  table.number("audit-mb", out.audit_mb);
  table.text("peer-secret", out.peer_secret);
  table.text("encryption-key-file", out.encryption_key_file);
  table.flag("insecure", out.insecure);
  table.text("log-level", out.log_level);
  table.text("log-io", out.log_io);
  table.text("log-format", out.log_format);
  table.text("sentinel-name", out.sentinel_name);
  table.text("sentinel-announce", out.sentinel_announce);
  table.text(table.either("lease-reads", "lease"), out.lease);
  table.number("cache-mb", out.cache_mb);
  table.number("client-memory-mb", out.client_memory_mb);
  table.number("scrub-mb", out.scrub_mb);
  table.number("verify-hours", out.verify_hours);
  table.number(table.either("snapshot-rate-mb", "copy-mb"), out.copy_mb);
  table.text_or_number("raise-version-after", out.raise_version_after);
  table.text("label", out.label);
  table.number(table.either("max-clock-offset-ms", "clock-offset-ms"), out.clock_offset_ms);
  table.text_or_number("dead-after", out.dead_after);
  table.text("backup-dir", out.backup_dir);
  table.text("backup-every", out.backup_every);
  table.text("backup-full-every", out.backup_full_every);
  table.text("backup-keep", out.backup_keep);
  table.text("backup-continuous", out.backup_continuous);
  table.number("backup-rate-mb", out.backup_rate_mb);
  table.text("backup-user", out.backup_user);
  table.text("backup-password-file", out.backup_password_file);
  table.number("store-cache-mb", out.store_cache_mb);
  table.number("store-memory-mb", out.store_memory_mb);
  table.number("store-backlog-mb", out.store_backlog_mb);
  table.text("store-flush-after", out.store_flush_after);
  table.text("store-collect-every", out.store_collect_every);
  table.text("redis-cluster", out.redis_cluster);
  table.text("advertise-redis-cluster", out.advertise_redis_cluster);
  visit_etcd_flags(table, out);
  table.text("standby-user", out.standby_user);
  table.text("standby-password-file", out.standby_password_file);
  table.text("standby-ca-cert-file", out.standby_ca_cert_file);
  table.text("lock-user", out.lock_user);
  table.text("lock-password-file", out.lock_password_file);
  table.text("lock-ca-cert-file", out.lock_ca_cert_file);
}

base::Result<Flags> flags_of(const toml::table& parsed, const std::string& file_name) {
  Flags out;
  Table table(parsed, file_name);
  visit_flags(table, out);
  if (std::string problem = table.problem(); !problem.empty()) {
    return base::fail(base::ErrorCode::invalid_argument, std::move(problem));
  }
  return out;
}

}  // namespace

std::string describe_flags(const Flags& flags) {
  Flags copy = flags;
  FlagDescription description;
  visit_flags(description, copy);
  return description.json();
}

base::Result<Flags> parse_config(const std::string& text, const std::string& file_name) {
  const base::Result<std::string> decoded = base::to_utf8(text);
  if (!decoded.has_value()) {
    return base::fail(base::ErrorCode::invalid_argument,
                      fmt::format("{}: {}", file_name, decoded.error().context));
  }
  try {
    return flags_of(toml::parse(*decoded, file_name), file_name);
  } catch (const toml::parse_error& error) {
    return base::fail(
        base::ErrorCode::invalid_argument,
        fmt::format("{}:{}: {}", file_name, error.source().begin.line, error.description()));
  }
}

}  // namespace ostraka::server
