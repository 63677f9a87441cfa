ostraka_module(
  NAME platform/net
  LAYER 2
  SOURCES
    address.cc
    internal/blocking_pool.cc
    internal/file_ring.cc
    internal/message_queue.cc
    internal/output_queue.cc
    internal/poller.cc
    internal/signal_hook.cc
    internal/socket_batch.cc
    internal/tcp_connection.cc
    internal/tcp_connector.cc
    internal/tcp_listener.cc
    internal/timer_heap.cc
    metrics.cc
    reactor.cc
    reactor_group.cc
    tcp_network.cc
  HEADERS
    address.h
    internal/blocking_pool.h
    internal/message_queue.h
    internal/poller.h
    internal/signal_hook.h
    internal/timer_heap.h
    metrics.h
    network.h
    reactor.h
    reactor_group.h
  INTERNAL_HEADERS
    internal/file_ring.h
    internal/output_queue.h
    internal/socket_batch.h
    internal/socket_transfer.h
    internal/tcp_connection.h
    internal/tcp_connector.h
    internal/tcp_listener.h
  DEPS base model port protocol/core
  EXTERNAL Threads::Threads uring::uring
  TESTS
    ../../port/durable_write_contract.h
    ../../port/network_contract.h
    ../../port/reactor_group_contract.h
    durable_write_test.cc
    net_contract_test.cc
    net_test.cc
    reactor_group_test.cc
    socket_batch_test.cc
  TEST_DEPS platform/file)
