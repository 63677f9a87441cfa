ostraka_module(
  NAME platform/relay
  LAYER 3a
  SOURCES
    internal/socket_end.cc
    internal/socket_side.cc
    internal/user_end.cc
    internal/user_side.cc
    network.cc
  HEADERS network.h
  INTERNAL_HEADERS
    internal/events.h
    internal/outbox.h
    internal/socket_end.h
    internal/socket_side.h
    internal/user_end.h
    internal/user_side.h
  DEPS base port
  TESTS ../../port/network_contract.h network_test.cc
  TEST_DEPS platform/net platform/sim_ports platform/tls)
