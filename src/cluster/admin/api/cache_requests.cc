#include "cluster/admin/api/cache_requests.h"

#include "cluster/admin/api/database_requests.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/keyspace_definition.h"
#include "cluster/json_text.h"
#include "codec/command/cache_text.h"
#include "model/cache_lookup.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

constexpr const char* kLimitField = "maxmemory";
constexpr const char* kPolicyField = "maxmemory_policy";

// Removes the two fields.
base::Result<cluster::CacheChange> take_cache_change(Json& fields) {
  cluster::CacheChange change;
  if (fields.contains(kLimitField)) {
    OSTRAKA_ASSIGN(change.bytes,
                   cluster::number_field(fields, kLimitField, 0, 0, codec::kCacheBytesMax));
  }
  if (const auto policy = fields.find(kPolicyField); policy != fields.end()) {
    change.policy = policy->is_string() ? codec::parse_eviction_policy(policy->get<std::string>())
                                        : std::nullopt;
    if (!change.policy.has_value()) {
      return cluster::invalid_field(
          fmt::format("'{}' must be one of {}", kPolicyField, codec::kEvictionPolicyNames));
    }
  }
  fields.erase(kLimitField);
  fields.erase(kPolicyField);
  return change;
}

std::optional<model::CacheId> cache_named(const model::Directory& directory, const Json& fields) {
  const Json name = fields.value("name", Json());
  if (!name.is_string()) {
    return std::nullopt;
  }
  if (const auto database = default_database_named(directory, name.get<std::string>())) {
    return model::cache_id_of_database(*database);
  }
  const auto found =
      std::ranges::find(directory.keyspaces, name.get<std::string>(), &model::KeyspaceRecord::name);
  return found == directory.keyspaces.end() ? std::nullopt
                                            : std::optional(model::cache_id_of(*found));
}

}  // namespace

struct CacheRequests::Request {
  std::string what;
  Json fields;  // without those of the limit
  OnReply on_reply;
  std::optional<cluster::CacheChange> change = {};
  Json answer = {};

  // The wrapped handlers may already have done their part.
  void fail(base::Error error) {
    if (!answer.is_null() && fields.size() > 1) {
      error.context += what == "keyspace/create" ? "; the keyspace was created"
                                                 : "; the other settings were changed";
    }
    on_reply(std::unexpected(std::move(error)));
  }
};

void CacheRequests::handle(const std::string& what, const std::string& body, OnReply on_reply) {
  const bool changes = what == "keyspace/create" || what == "keyspace/alter";
  Json fields = changes || what == "keyspace/show"
                    ? Json::parse(body, nullptr, /*allow_exceptions=*/false)
                    : Json();
  const bool is_setting = changes && fields.is_object() &&
                          (fields.contains(kLimitField) || fields.contains(kPolicyField));
  if (!is_setting && (!fields.is_object() || what == "keyspace/create" || !limits_.has_limits())) {
    others_.handle(what, body, std::move(on_reply));
    return;
  }
  const auto request = std::make_shared<Request>(
      Request{.what = what, .fields = std::move(fields), .on_reply = std::move(on_reply)});
  if (!is_setting) {
    forward(request);
    return;
  }
  const base::Result<cluster::CacheChange> change = take_cache_change(request->fields);
  if (!change.has_value()) {
    request->fail(change.error());
  } else if (what == "keyspace/alter" && request->fields.contains("partition")) {
    request->fail({base::ErrorCode::invalid_argument,
                   "a database keeps its size limit when it is resharded: set it separately"});
  } else {
    request->change = *change;
    with_directory(request, &CacheRequests::check);
  }
}

void CacheRequests::with_directory(const Shared& request, Step step) {
  parts_.directory.read([this, alive = std::weak_ptr<bool>(alive_), request,
                         step](const base::Result<cluster::ReadDirectory>& now) {
    if (!now.has_value()) {
      request->fail(now.error());
    } else if (!alive.expired()) {
      (this->*step)(request, now->directory);
    }
  });
}

// The wrapped handlers report an invalid definition and an unknown name.
void CacheRequests::check(const Shared& request, const model::Directory& directory) {
  const model::ClusterVersion version = parts_.store.find(model::kMetaShard)->cluster_version();
  base::Status allowed;
  if (request->what == "keyspace/create") {
    const auto definition = cluster::parse_keyspace(
        cluster::to_text(request->fields), parts_.store.members().size(), directory.settings);
    if (definition.has_value() && !request->change->keeps_defaults()) {
      allowed = cluster::check_cache_change(&definition->record, version);
    }
  } else if (const auto id = cache_named(directory, request->fields); id.has_value()) {
    const model::CacheLimit old = model::cache_record_of(directory, *id).limit;
    if (request->change->applied_to(old) != old) {
      allowed = cluster::check_cache_change(model::keyspace_of(directory, *id), version);
    }
  }
  allowed.has_value() ? forward(request) : request->fail(allowed.error());
}

void CacheRequests::forward(const Shared& request) {
  const bool only_describes = request->change.has_value() && request->what == "keyspace/alter" &&
                              request->fields.size() == 1;
  others_.handle(
      only_describes ? "keyspace/show" : request->what, cluster::to_text(request->fields),
      [this, alive = std::weak_ptr<bool>(alive_), request](base::Result<std::string> text) {
        if (alive.expired() || !text.has_value()) {
          request->on_reply(text.has_value() ? base::fail(base::ErrorCode::unknown_outcome)
                                             : std::move(text));
          return;
        }
        request->answer = Json::parse(*text, nullptr, /*allow_exceptions=*/false);
        if (request->change.has_value()) {
          with_directory(request, &CacheRequests::change);
          return;
        }
        const auto id = cache_named(parts_.router.map().directory(), request->fields);
        describe(request, id.value_or(model::CacheId()).keyspace);
      });
}

// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): the callback owns its closure
void CacheRequests::change(const Shared& request, const model::Directory& directory) {
  const std::optional<model::CacheId> id = cache_named(directory, request->fields);
  if (!id.has_value()) {
    request->fail({base::ErrorCode::not_found, "the keyspace no longer exists"});
    return;
  }
  limits_.change(
      id->keyspace, *request->change, [this, request, keyspace = id->keyspace](base::Status done) {
        done.has_value() ? describe(request, keyspace) : request->fail(std::move(done).error());
      });
}
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

void CacheRequests::describe(const Shared& request, model::KeyspaceId keyspace) {
  const model::CacheLimit limit = limits_.limit_of(keyspace);
  Json& answer = request->answer;
  if (limit != model::CacheLimit() || request->change.has_value()) {
    answer[kLimitField] = limit.bytes;
    answer[kPolicyField] = codec::eviction_policy_name(limit.policy);
  }
  const auto serving = parts_.router.database(answer.value("database", 0U));
  if (limit.bytes == 0 || !serving.has_value()) {
    request->on_reply(cluster::to_text(answer));
    return;
  }
  limits_.usage(serving->keyspace, [request](const base::Result<cluster::CacheUsage>& usage) {
    if (usage.has_value()) {
      request->answer["used_bytes"] = usage->used_bytes;
      request->answer["used_bytes_exact"] = usage->is_measured;
      request->answer["evicted_keys"] = usage->evicted_keys;
      request->answer["full_shards"] = usage->full_shards;
    }
    request->on_reply(cluster::to_text(request->answer));
  });
}

}  // namespace ostraka::admin
