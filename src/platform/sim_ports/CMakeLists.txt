ostraka_module(
  NAME platform/sim_ports
  LAYER 2
  SOURCES
    sim_disk.cc
    sim_executor.cc
    sim_network.cc
    sim_object_store.cc
    sim_reactor_group.cc
    sim_scheduler.cc
  HEADERS
    disk_snapshot.h
    sim_disk.h
    sim_executor.h
    sim_network.h
    sim_object_store.h
    sim_reactor_group.h
    sim_scheduler.h
    sim_secrets.h
  DEPS base model port protocol/core
  TESTS
    ../../port/durable_write_contract.h
    ../../port/network_contract.h
    ../../port/reactor_group_contract.h
    durable_write_contract_test.cc
    network_contract_test.cc
    sim_disk_test.cc
    sim_executor_test.cc
    sim_network_test.cc
    sim_reactor_group_test.cc)
