# The list of modules, their layers, and the dependencies that each may declare.
#
#   ostraka_edges(<module> <layer> <allowed module>...)
#
# Layers compare as text: 0 < 1a < 1b < 2 < 3a ... < 5c. An edge may point downwards or stay within
# a layer, never upwards. Layers 3 and 4 reach layer 2 only through `port`. ostraka_module() and
# tools/include_graph.py read this file and reject any edge that it does not list. A new edge is a
# design decision: add it here, in a separate commit.

function(ostraka_edges module layer)
  get_property(known GLOBAL PROPERTY OSTRAKA_MODULES)
  if("${module}" IN_LIST known)
    message(FATAL_ERROR "cmake/edges.cmake: module '${module}' is listed twice")
  endif()
  foreach(dep IN LISTS ARGN)
    # Lowest layers come first in this file, so a dependency is known already.
    if(NOT "${dep}" IN_LIST known)
      message(FATAL_ERROR "cmake/edges.cmake: '${module}' allows '${dep}', which is not listed "
                          "above it")
    endif()
    get_property(dep_layer GLOBAL PROPERTY OSTRAKA_LAYER_${dep})
    if("${dep_layer}" STRGREATER "${layer}")
      message(FATAL_ERROR "cmake/edges.cmake: upward edge '${module}' (layer ${layer}) -> "
                          "'${dep}' (layer ${dep_layer})")
    endif()
    if("${layer}" MATCHES "^[34]" AND "${dep_layer}" MATCHES "^2")
      message(FATAL_ERROR "cmake/edges.cmake: '${module}' (layer ${layer}) reaches '${dep}' "
                          "(layer 2) other than through port")
    endif()
  endforeach()
  set_property(GLOBAL APPEND PROPERTY OSTRAKA_MODULES ${module})
  set_property(GLOBAL PROPERTY OSTRAKA_LAYER_${module} ${layer})
  set_property(GLOBAL PROPERTY OSTRAKA_ALLOWED_${module} ${ARGN})
endfunction()

# Layer 0: basic types
ostraka_edges(base 0)
ostraka_edges(model 0 base)

# Layer 1: pure values; no system call, no clock, no thread
ostraka_edges(protocol/core 1a base model)
ostraka_edges(protocol/quorum 1a base model)
ostraka_edges(protocol/clock 1a base)
ostraka_edges(protocol/ring 1a base model)
ostraka_edges(protocol/swim 1a base model)
ostraka_edges(port 1a base model protocol/core)
# The test harness of the engines. It is used only in TEST_DEPS, and no program links it.
ostraka_edges(protocol/testing 1b base model protocol/core)
ostraka_edges(protocol/raft 1b base model protocol/core protocol/quorum)
ostraka_edges(protocol/multi_paxos 1b base model protocol/core protocol/quorum)
ostraka_edges(protocol/zab 1b base model protocol/core protocol/quorum)
ostraka_edges(protocol/primary_backup 1b base model protocol/core)
ostraka_edges(protocol/engines 1b base model protocol/core protocol/raft protocol/multi_paxos
              protocol/zab protocol/primary_backup)
ostraka_edges(codec 1b base model protocol/core)
ostraka_edges(storage/crdt 1b base model codec)
ostraka_edges(codec/rdb 1b base codec)
ostraka_edges(codec/etcd 1b base model codec)
ostraka_edges(storage/etcd 1b base model codec codec/etcd)
ostraka_edges(sim/check 1b base)
ostraka_edges(cluster/placement 1b base model codec)

# Layer 2: system calls and third-party libraries, and their simulated counterparts
ostraka_edges(platform/net 2 base model port protocol/core)
ostraka_edges(platform/tls 2 base port)
ostraka_edges(platform/http2 2 base port)
ostraka_edges(platform/file 2 base model port protocol/core)
ostraka_edges(platform/encryption 2 base port)
ostraka_edges(platform/process 2)
ostraka_edges(platform/object_store 2 base port codec platform/process)
ostraka_edges(platform/engine_write 2 base model port protocol/core)
ostraka_edges(platform/engine_fetch 2 base model port protocol/core)
ostraka_edges(platform/engine_memory 2 base model port protocol/core platform/engine_write
              platform/engine_fetch)
ostraka_edges(platform/engine_rocksdb 2 base model port protocol/core platform/engine_write
              platform/engine_fetch)
ostraka_edges(platform/sim_ports 2 base model port protocol/core)
ostraka_edges(platform/lua 2 base port codec)

# Layer 3: storage and replication over the ports
ostraka_edges(platform/relay 3a base port)
ostraka_edges(storage/wal 3a base model port codec protocol/core)
ostraka_edges(replication/peer 3a base model port codec protocol/core)
ostraka_edges(storage/versioned 3a base model port protocol/core codec)
ostraka_edges(storage/tables 3a base model port)
ostraka_edges(storage/kv 3a base model port protocol/core codec codec/rdb storage/versioned
              codec/etcd storage/etcd storage/crdt storage/tables)
ostraka_edges(replication/replica 3b base model port codec protocol/core protocol/clock storage/kv)
ostraka_edges(storage/backup 3b base model port codec)
ostraka_edges(replication/replica_store 3c base model port codec protocol/core protocol/quorum
              protocol/engines replication/replica storage/wal replication/peer storage/versioned
              storage/kv storage/tables)

# Layer 4: routing and gateways
ostraka_edges(routing/router 4a base model port codec protocol/core replication/replica
              replication/replica_store replication/peer storage/kv codec/etcd)
ostraka_edges(routing/txn 4a base model port codec storage/kv routing/router)
ostraka_edges(routing/changes 4a base model port codec routing/router)
ostraka_edges(routing/leaderless 4a base model port codec protocol/core protocol/ring protocol/swim
              replication/peer routing/router)
ostraka_edges(gateway/auth 4a base)
ostraka_edges(gateway/admission 4a base model port)
ostraka_edges(gateway/memory 4a base port)
ostraka_edges(gateway/grpc 4a base port codec gateway/memory gateway/admission)
ostraka_edges(gateway/etcd 4b base model port codec codec/etcd routing/router gateway/grpc
              gateway/memory gateway/admission)
ostraka_edges(gateway/resp 4b base model port codec codec/rdb codec/etcd routing/router storage/kv
              gateway/auth gateway/memory routing/changes gateway/admission)
ostraka_edges(gateway/http 4b base model port codec routing/router gateway/memory)

# Layer 5: cluster management, administration, composition
ostraka_edges(cluster 5a base codec storage/kv routing/leaderless model replication/peer
              cluster/placement port protocol/core protocol/engines replication/replica
              routing/router replication/replica_store routing/txn storage/tables
              platform/object_store)
ostraka_edges(cluster/link 5a base model port codec)
ostraka_edges(cluster/standby 5a base model port codec codec/etcd routing/router routing/changes
              gateway/resp cluster cluster/link)
ostraka_edges(cluster/multi_leader 5a base model port codec storage/crdt routing/router
              routing/changes cluster/link)
ostraka_edges(cluster/admin 5a base cluster codec gateway/http gateway/memory gateway/resp
              routing/leaderless model replication/peer cluster/placement port replication/replica
              routing/router replication/replica_store routing/changes cluster/standby
              cluster/multi_leader gateway/auth storage/tables gateway/admission)
ostraka_edges(cluster/web_console 5a base model port codec gateway/http gateway/resp
              cluster cluster/admin)
ostraka_edges(node 5a cluster/web_console base model protocol/core protocol/quorum port
              protocol/engines codec cluster/placement storage/wal replication/peer
              storage/versioned storage/kv replication/replica replication/replica_store
              routing/router gateway/memory gateway/resp gateway/http routing/leaderless routing/txn
              cluster cluster/admin codec/etcd gateway/grpc gateway/etcd routing/changes
              cluster/standby cluster/multi_leader gateway/auth storage/tables cluster/link
              gateway/admission)
ostraka_edges(lab/core 5b base)
ostraka_edges(lab/testing 5b base)
ostraka_edges(sim 5b base model protocol/core protocol/quorum port protocol/raft
              protocol/multi_paxos protocol/zab codec sim/check platform/engine_memory
              platform/sim_ports platform/lua storage/wal replication/peer storage/versioned
              storage/kv replication/replica replication/replica_store routing/router gateway/resp
              gateway/http node lab/core protocol/primary_backup routing/leaderless cluster
              codec/etcd storage/etcd gateway/grpc platform/http2 platform/relay storage/tables
              codec/rdb)
ostraka_edges(node/server 5b cluster/admin cluster/web_console base model port protocol/engines
              codec platform/net platform/tls platform/file platform/encryption
              platform/engine_memory platform/engine_rocksdb platform/lua gateway/auth gateway/resp
              cluster node platform/http2 platform/relay storage/tables platform/process)
ostraka_edges(cli/bench 5b base model port codec platform/net platform/tls)
ostraka_edges(cli/terminal 5b)
ostraka_edges(cli/client 5b base codec cluster cli/terminal platform/net platform/tls)
ostraka_edges(cli/chunk_store 5b base port cli/client)
ostraka_edges(cli/migrate 5b base cli/client codec cli/terminal codec/rdb codec/etcd)
ostraka_edges(lab/protocols 5b base model protocol/core protocol/clock protocol/ring protocol/swim
              protocol/raft protocol/multi_paxos protocol/zab protocol/primary_backup port codec
              platform/engine_memory platform/sim_ports replication/peer routing/router
              routing/leaderless lab/core storage/crdt)
ostraka_edges(lab/web 5b base gateway/http lab/core)
ostraka_edges(cli 5c base model port protocol/engines codec codec/rdb platform/tls platform/file
              platform/encryption storage/kv storage/backup gateway/resp node node/server cli/bench
              cli/terminal cli/client cli/migrate codec/etcd storage/etcd platform/object_store
              cli/chunk_store storage/tables cluster routing/changes)
ostraka_edges(cli/lab 5c base sim/check model cluster/placement cli gateway/http lab/core
              lab/protocols lab/web platform/net protocol/engines sim)
