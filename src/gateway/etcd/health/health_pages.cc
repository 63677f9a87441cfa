#include "gateway/etcd/health/health_pages.h"

#include "codec/etcd/internal_messages.h"
#include "gateway/etcd/version.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::etcd_api {
namespace {

constexpr int kHttpOk = 200;
constexpr int kHttpUnavailable = 503;

// `parameter` is "name=value", or a name that matches with any value.
bool has_parameter(std::string_view query, std::string_view parameter) {
  while (!query.empty()) {
    const std::string_view item = query.substr(0, query.find('&'));
    if (item == parameter || item.substr(0, item.find('=')) == parameter) {
      return true;
    }
    query.remove_prefix(std::min(item.size() + 1, query.size()));
  }
  return false;
}

codec::HttpResponse version_page() {
  const std::string cluster(kEtcdClusterVersion);
  return {.content_type = "application/json",
          .body = R"({"etcdserver":")" + std::string(kEtcdVersion) + R"(","etcdcluster":")" +
                  cluster + R"(","storage":")" + cluster + R"("})"};
}

// An empty reason means healthy.
codec::HttpResponse health_page(std::string reason) {
  std::erase_if(reason, [](char c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; });
  return {.status = reason.empty() ? kHttpOk : kHttpUnavailable,
          .content_type = "application/json",
          .body = std::string(R"({"health":")") + (reason.empty() ? "true" : "false") +
                  R"(","reason":")" + reason + R"("})"};
}

}  // namespace

std::vector<Page> HealthPages::list() {
  const auto read_check = [this](ReadMode mode) {
    return [this, mode](std::string_view query, grpc::PageResponder respond) {
      const bool is_excluded = has_parameter(query, "exclude=linearizable_read");
      check_read(is_excluded ? ReadMode::replica : mode, has_parameter(query, "verbose"),
                 std::move(respond));
    };
  };
  return {
      {"/version", [](std::string_view, grpc::PageResponder respond) { respond(version_page()); }},
      {"/health", [this](std::string_view query,
                         grpc::PageResponder respond) { health(query, std::move(respond)); }},
      // No read: on a node without a replica it would need the leader, and a failed liveness probe
      // restarts the node.
      {"/livez", [](std::string_view, grpc::PageResponder respond) { respond({.body = "ok\n"}); }},
      {"/livez/serializable_read", read_check(ReadMode::replica)},
      {"/readyz", read_check(ReadMode::linearizable)},
      {"/readyz/serializable_read", read_check(ReadMode::replica)},
      {"/readyz/linearizable_read", read_check(ReadMode::linearizable)},
      {"/metrics",
       [this](std::string_view, grpc::PageResponder respond) {
         respond({.content_type = "text/plain; version=0.0.4; charset=utf-8",
                  .body = context_.host.metrics_text()});
       }},
  };
}

void HealthPages::health(std::string_view query, grpc::PageResponder respond) {
  const bool is_serializable = has_parameter(query, "serializable=true");
  if (context_.host.shard().is_disk_full && !has_parameter(query, "exclude=NOSPACE")) {
    respond(health_page("ALARM NOSPACE"));
  } else if (!is_serializable && !context_.host.has_leader()) {
    respond(health_page("RAFT NO LEADER"));
  } else {
    probe(is_serializable ? ReadMode::replica : ReadMode::linearizable,
          [respond = std::move(respond)](const Outcome& outcome) mutable {
            respond(health_page(outcome.ok() ? "" : "RANGE ERROR:" + outcome.status.message));
          });
  }
}

void HealthPages::check_read(ReadMode mode, bool is_verbose, grpc::PageResponder respond) {
  probe(mode, [mode, is_verbose, respond = std::move(respond)](const Outcome& outcome) mutable {
    const std::string check = mode == ReadMode::replica ? "serializable_read" : "linearizable_read";
    if (outcome.ok()) {
      respond({.body = is_verbose ? "[+]" + check + " ok\nok\n" : "ok\n"});
    } else {
      respond({.status = kHttpUnavailable,
               .body = "[-]" + check + " failed: " + outcome.status.message + "\n"});
    }
  });
}

// It reads a key, because `status` also succeeds while a restore keeps clients out.
void HealthPages::probe(ReadMode mode, KeyspaceClient::OnOutcome on_outcome) {
  const std::uint64_t id = ++last_probe_;
  const std::string request =
      etcd::encode(etcd::RangeStepRequest{.range = {.key = "health", .count_only = true}});
  probes_[id] = context_.client.send(
      {.kind = etcd::CommandKind::range_step, .caller = {.is_internal = true}, .request = request},
      [this, id, on_outcome = std::move(on_outcome)](const Outcome& outcome) mutable {
        probes_.erase(id);
        on_outcome(outcome);
      },
      mode);
}

}  // namespace ostraka::gateway::etcd_api
