# To add a protocol, create a folder with PROTOCOL.h, which declares `const Declaration&
# PROTOCOL();`, write docs/lab/PROTOCOL.md, and add it to `protocols` and its files to the lists
# below. The page is compiled into the program. `ostraka lab list` shows the protocols in this
# order.
set(protocols
    two_generals
    basic_paxos
    raft
    multi_paxos
    zab
    primary_backup
    chain
    leaderless
    multi_leader
    fast_paxos
    lamport_clock
    lamport_mutex
    vector_clock
    version_vectors
    hybrid_clock
    ntp
    lease
    broadcast
    total_order
    two_phase_commit
    three_phase_commit
    paxos_commit
    gossip
    reconciliation
    swim
    hash_ring
    byzantine_generals)

set(includes "")
set(entries "")
foreach(name IN LISTS protocols)
  set(page ${CMAKE_SOURCE_DIR}/docs/lab/${name}.md)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
  file(READ ${page} text)
  string(APPEND includes "#include \"lab/protocols/${name}/${name}.h\"\n")
  string(APPEND entries "      {&${name}(), R\"page(${text})page\"},\n")
endforeach()
set(generated ${CMAKE_CURRENT_BINARY_DIR}/all_protocols.cc)
file(CONFIGURE OUTPUT ${generated} @ONLY CONTENT "// Generated from src/lab/protocols/CMakeLists.txt.
#include \"lab/protocols/all.h\"

@includes@
namespace ostraka::lab {

const Catalogue& all_protocols() {
  static const Catalogue kAll(std::vector<Entry>{
@entries@  });
  return kAll;
}

}  // namespace ostraka::lab
")

ostraka_module(
  NAME lab/protocols
  LAYER 5b
  SOURCES
    primary_backup_common/replica_process.cc
    primary_backup_common/directory_process.cc
    primary_backup_common/shard.cc
    atomic_commit/setup.cc
    atomic_commit/participant.cc
    atomic_commit/properties.cc
    basic_paxos/basic_paxos.cc
    basic_paxos/roles.cc
    broadcast/broadcast.cc
    broadcast/member.cc
    byzantine_generals/byzantine_generals.cc
    chain/chain.cc
    engine/primary_config_wire.cc
    engine/client_process.cc
    engine/cluster.cc
    engine/node_process.cc
    engine/node_snapshot.cc
    engine/primary_backup_role.cc
    engine/wire.cc
    fast_paxos/acceptor.cc
    fast_paxos/coordinator.cc
    fast_paxos/fast_paxos.cc
    fast_paxos/proposer.cc
    fast_paxos/rounds.cc
    gossip/gossip.cc
    gossip/node.cc
    gossip/sweep.cc
    hash_ring/hash_ring.cc
    hash_ring/node.cc
    hash_ring/placement.cc
    hybrid_clock/hybrid_clock.cc
    lamport_clock/lamport_clock.cc
    lamport_mutex/lamport_mutex.cc
    lamport_mutex/processes.cc
    leaderless/cart.cc
    leaderless/client.cc
    leaderless/leaderless.cc
    leaderless/node.cc
    leaderless/ports.cc
    leaderless/properties.cc
    leaderless/wire.cc
    multi_leader/multi_leader.cc
    multi_leader/site.cc
    lease/lease.cc
    lease/processes.cc
    multi_paxos/multi_paxos.cc
    ntp/ntp.cc
    ntp/processes.cc
    one_value/properties.cc
    paxos_commit/acceptor.cc
    paxos_commit/leader.cc
    paxos_commit/participant.cc
    paxos_commit/paxos_commit.cc
    primary_backup/primary_backup.cc
    raft/raft.cc
    reconciliation/curves.cc
    reconciliation/node.cc
    reconciliation/reconciliation.cc
    reconciliation/store.cc
    swim/member.cc
    swim/swim.cc
    three_phase_commit/participant.cc
    three_phase_commit/party.cc
    three_phase_commit/three_phase_commit.cc
    total_order/member.cc
    total_order/total_order.cc
    two_generals/two_generals.cc
    two_phase_commit/roles.cc
    two_phase_commit/two_phase_commit.cc
    vector_clock/vector_clock.cc
    version_vectors/siblings.cc
    version_vectors/version_vectors.cc
    zab/zab.cc
  HEADERS
    all.h
    primary_backup_common/replica_process.h
    primary_backup_common/directory_process.h
    primary_backup_common/shard.h
    atomic_commit/setup.h
    atomic_commit/participant.h
    atomic_commit/properties.h
    basic_paxos/basic_paxos.h
    basic_paxos/roles.h
    broadcast/broadcast.h
    broadcast/member.h
    byzantine_generals/byzantine_generals.h
    chain/chain.h
    engine/primary_config_wire.h
    engine/client_process.h
    engine/cluster.h
    engine/node_process.h
    engine/primary_backup_role.h
    engine/spec.h
    engine/wire.h
    fast_paxos/fast_paxos.h
    fast_paxos/roles.h
    fast_paxos/rounds.h
    gossip/gossip.h
    gossip/node.h
    gossip/sweep.h
    hash_ring/hash_ring.h
    hash_ring/node.h
    hash_ring/placement.h
    hybrid_clock/hybrid_clock.h
    lamport_clock/lamport_clock.h
    lamport_mutex/lamport_mutex.h
    lamport_mutex/processes.h
    leaderless/cart.h
    leaderless/client.h
    leaderless/leaderless.h
    leaderless/node.h
    leaderless/ports.h
    leaderless/properties.h
    leaderless/wire.h
    multi_leader/multi_leader.h
    multi_leader/site.h
    lease/lease.h
    lease/processes.h
    multi_paxos/multi_paxos.h
    ntp/ntp.h
    ntp/processes.h
    one_value/properties.h
    paxos_commit/paxos_commit.h
    paxos_commit/roles.h
    primary_backup/primary_backup.h
    raft/raft.h
    reconciliation/curves.h
    reconciliation/node.h
    reconciliation/reconciliation.h
    reconciliation/store.h
    swim/member.h
    swim/swim.h
    three_phase_commit/roles.h
    three_phase_commit/three_phase_commit.h
    total_order/member.h
    total_order/total_order.h
    two_generals/two_generals.h
    two_phase_commit/roles.h
    two_phase_commit/two_phase_commit.h
    vector_clock/vector_clock.h
    version_vectors/siblings.h
    version_vectors/version_vectors.h
    zab/zab.h
  DEPS base model protocol/core protocol/clock protocol/multi_paxos protocol/raft protocol/ring
       protocol/zab protocol/primary_backup port codec platform/engine_memory platform/sim_ports
       replication/peer routing/router routing/leaderless protocol/swim lab/core storage/crdt
  EXTERNAL fmt::fmt
  TESTS
    primary_backup_test.cc
    atomic_commit_test.cc
    basic_paxos_test.cc
    byzantine_generals_test.cc
    checker_test.cc
    engine_labels_test.cc
    engine_test.cc
    every_protocol_test.cc
    fast_paxos_test.cc
    gossip_test.cc
    hostile_network_test.cc
    lamport_test.cc
    leaderless_test.cc
    reconciliation_test.cc
    story_test.h
    swim_test.cc
  TEST_DEPS lab/testing
  TEST_DATA testdata)
target_sources(ostraka_lab_protocols PRIVATE ${generated})
