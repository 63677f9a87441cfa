ostraka_module(
  NAME gateway/memory
  LAYER 4a
  SOURCES client_memory.cc
  HEADERS client_memory.h
  DEPS base port
  TESTS client_memory_test.cc
  TEST_DEPS platform/sim_ports)
