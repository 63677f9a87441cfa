ostraka_module(
  NAME cluster/link
  LAYER 5a
  SOURCES link_connection.cc resp_link.cc versioned_key.cc
  HEADERS call.h link.h login.h resp_link.h versioned_key.h
  INTERNAL_HEADERS link_connection.h
  DEPS base model port codec
  TESTS resp_link_test.cc
  TEST_DEPS platform/sim_ports)
