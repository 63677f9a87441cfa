ostraka_module(
  NAME replication/peer
  LAYER 3a
  SOURCES
    internal/certificate.cc
    internal/handshake.cc
    internal/outgoing_calls.cc
    internal/refusal_log.cc
    internal/session.cc
    internal/sharing.cc
    internal/transport_impl.cc
    internal/transport_links.cc
    lineage.cc
    metrics.cc
  HEADERS
    lineage.h
    metrics.h
    transport.h
  INTERNAL_HEADERS
    internal/certificate.h
    internal/handshake.h
    internal/outgoing_calls.h
    internal/refusal_log.h
    internal/session.h
    internal/sharing.h
    internal/transport_impl.h
  DEPS base model port codec protocol/core
  TESTS
    certificate_test.cc
    sharing_test.cc
    sim_pair_test.h
    tapped_network_test.h
    transport_sim_test.cc
    transport_test.cc
  TEST_DEPS platform/net platform/sim_ports)
