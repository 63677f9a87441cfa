#include "gateway/resp/etcd/etcd_commands.h"

#include "gateway/resp/database/databases.h"
#include "gateway/resp/etcd/etcd_job.h"
#include "gateway/resp/scan/range_job.h"

// Most commands have no translation.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::gateway::resp {

JobFunction etcd_job_of(CommandId id) {
  switch (id) {
    case CommandId::get:
    case CommandId::mget:
    case CommandId::exists:
    case CommandId::strlen:
    case CommandId::type:
    case CommandId::ttl:
      return run_etcd_read;
    case CommandId::set:
    case CommandId::setnx:
      return run_etcd_set;
    case CommandId::mset:
    case CommandId::del:
    case CommandId::unlink:
    case CommandId::getdel:
      return run_etcd_batch;
    case CommandId::incr:
    case CommandId::incrby:
    case CommandId::decr:
    case CommandId::decrby:
      return run_etcd_increment;
    case CommandId::keys:
    case CommandId::scan:
      return run_etcd_listing;
    case CommandId::ostraka_range:
      return run_range;
    case CommandId::ostraka_delrange:
      return run_delrange;
    case CommandId::dbsize:
      return run_etcd_dbsize;
    case CommandId::ostraka_lease:
      return run_etcd_lease;
    case CommandId::ostraka_lock:
    case CommandId::ostraka_unlock:
    case CommandId::ostraka_campaign:
    case CommandId::ostraka_leader:
      return run_etcd_lock;
    default:
      return nullptr;
  }
}

// MULTI is accepted, because the commands after a refused MULTI would run one by one.
// OSTRAKA.COMMIT ends a transaction whose BEGIN was rejected.
bool runs_beside_etcd(const CommandSpec& spec) {
  return (spec.scope == Scope::local && spec.id != CommandId::ostraka_begin) ||
         spec.id == CommandId::ostraka_commit || spec.id == CommandId::ostraka_backup ||
         spec.id == CommandId::ostraka_scan;
}

std::string etcd_refusal(const ServerContext& server, const ClientState& client,
                         const CommandSpec& spec) {
  if (client.transaction.active || client.open != nullptr || runs_script(spec.id) ||
      spec.id == CommandId::ostraka_begin) {
    return std::string(kNoEtcdTransaction);
  }
  if (etcd_job_of(spec.id) == nullptr) {
    return "ERR '" + std::string(spec.name) +
           "' is refused in an etcd keyspace: it has only basic string commands, leases and locks";
  }
  if (client.tracking != nullptr) {
    return "ERR CLIENT TRACKING does not work in an etcd keyspace: use Watch of the etcd API";
  }
  return missing_database(server, client.database);
}

void refuse_outside_etcd(LocalContext& /*context*/, Arguments /*args*/, codec::RespWriter& reply) {
  reply.error("ERR leases, locks and elections need an etcd keyspace: SELECT its database");
}

}  // namespace ostraka::gateway::resp
