ostraka_module(
  NAME platform/tls
  LAYER 2
  SOURCES
    credentials.cc
    internal/alpn.cc
    internal/certificate.cc
    internal/connection.cc
    internal/encryption_batch.cc
    issuing.cc
    mixed_network.cc
    network.cc
    secrets.cc
    session.cc
  HEADERS credentials.h issuing.h mixed_network.h network.h secrets.h session.h
  INTERNAL_HEADERS
    internal/alpn.h
    internal/certificate.h
    internal/connection.h
    internal/peeked_stream.h
    internal/send_queue.h
    internal/encryption_batch.h
  DEPS base port
  EXTERNAL OpenSSL::SSL
  TESTS ../../port/network_contract.h credentials_test.cc network_test.cc secrets_test.cc test_ca.h
  TEST_DEPS platform/net)
