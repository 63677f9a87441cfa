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
ostraka_edges(crdt 1b base model codec)
ostraka_edges(rdb 1b base codec)
ostraka_edges(etcd/api 1b base model codec)
ostraka_edges(etcd/store 1b base model codec etcd/api)
ostraka_edges(check 1b base)
ostraka_edges(placement 1b base model codec)

# Layer 2: system calls and third-party libraries, and their simulated counterparts
ostraka_edges(net 2 base model port protocol/core)
ostraka_edges(tls 2 base port)
ostraka_edges(http2 2 base port)
ostraka_edges(file 2 base model port protocol/core)
ostraka_edges(encryption 2 base port)
ostraka_edges(object_store 2 base port)
ostraka_edges(engine_write 2 base model port protocol/core)
ostraka_edges(engine_fetch 2 base model port protocol/core)
ostraka_edges(engine_memory 2 base model port protocol/core engine_write engine_fetch)
ostraka_edges(engine_rocksdb 2 base model port protocol/core engine_write engine_fetch)
ostraka_edges(sim_ports 2 base model port protocol/core)
ostraka_edges(script 2 base port codec)

# Layer 3: storage and replication over the ports
ostraka_edges(relay 3a base port)
ostraka_edges(wal 3a base model port codec protocol/core)
ostraka_edges(peer 3a base model port codec protocol/core)
ostraka_edges(versioned 3a base model port protocol/core codec)
ostraka_edges(tables 3a base model port)
ostraka_edges(kv 3a base model port protocol/core codec rdb versioned etcd/api etcd/store crdt
              tables)
ostraka_edges(replica 3b base model port codec protocol/core protocol/clock kv)
ostraka_edges(backup 3b base model port codec)
ostraka_edges(store 3c base model port codec protocol/core protocol/quorum
              protocol/engines replica wal peer versioned kv tables)

# Layer 4: routing and gateways
ostraka_edges(router 4a base model port codec protocol/core replica store peer kv etcd/api)
ostraka_edges(txn 4a base model port codec kv router)
ostraka_edges(changes 4a base model port codec router)
ostraka_edges(leaderless 4a base model port codec protocol/core protocol/ring protocol/swim peer
              router)
ostraka_edges(gateway/auth 4a base)
ostraka_edges(gateway/memory 4a base port)
ostraka_edges(gateway/grpc 4a base port codec gateway/memory)
ostraka_edges(gateway/etcd 4b base model port codec etcd/api router gateway/grpc gateway/memory)
ostraka_edges(gateway/resp 4b base model port codec rdb etcd/api router kv gateway/auth
              gateway/memory changes)
ostraka_edges(gateway/http 4b base model port codec router gateway/memory)

# Layer 5: cluster management, administration, composition
ostraka_edges(cluster 5a base codec kv leaderless model peer placement port protocol/core
              protocol/engines replica router store txn tables object_store)
ostraka_edges(standby 5a base model port codec etcd/api router changes gateway/resp cluster)
ostraka_edges(multi_leader 5a base model port codec crdt router changes standby)
ostraka_edges(admin 5a base cluster codec gateway/http gateway/memory gateway/resp leaderless model
              peer placement port replica router store changes standby multi_leader gateway/auth
              etcd/api tables)
ostraka_edges(web_console 5a base model port codec etcd/api gateway/http gateway/resp cluster admin)
ostraka_edges(node 5a web_console base model protocol/core protocol/quorum port protocol/engines
              codec check
              placement wal peer versioned kv replica store router gateway/memory
              gateway/resp gateway/http leaderless txn cluster admin etcd/api gateway/grpc
              gateway/etcd changes standby multi_leader gateway/auth tables)
ostraka_edges(lab/core 5b base)
ostraka_edges(lab/testing 5b base)
ostraka_edges(sim 5b base model protocol/core protocol/quorum port protocol/raft
              protocol/multi_paxos protocol/zab codec check engine_memory sim_ports script wal peer
              versioned kv replica store router gateway/resp gateway/http node lab/core
              protocol/primary_backup leaderless cluster etcd/api etcd/store gateway/grpc http2
              relay tables rdb)
ostraka_edges(server 5b admin web_console base model port protocol/engines codec net tls file
              encryption engine_memory
              engine_rocksdb script gateway/auth gateway/resp cluster node http2 relay tables)
ostraka_edges(bench 5b base model port codec net tls)
ostraka_edges(console 5b)
ostraka_edges(client 5b base cluster console net tls)
ostraka_edges(chunk_store 5b base port client)
ostraka_edges(migrate 5b base client codec console rdb etcd/api)
ostraka_edges(lab/protocols 5b base model protocol/core protocol/clock protocol/ring protocol/swim
              protocol/raft protocol/multi_paxos protocol/zab protocol/primary_backup port codec
              engine_memory sim_ports peer router leaderless lab/core crdt)
ostraka_edges(lab/web 5b base gateway/http lab/core)
ostraka_edges(cli 5c base model port protocol/engines codec rdb tls file encryption kv backup
              gateway/resp node server bench console client migrate etcd/api etcd/store
              object_store chunk_store tables)
ostraka_edges(cli/lab 5c base check model placement cli gateway/http lab/core lab/protocols lab/web
              net protocol/engines sim)
