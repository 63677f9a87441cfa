ostraka_module(
  NAME cli/client
  LAYER 5b
  SOURCES
    endpoint_errors.cc
    endpoint_list.cc
    http_client.cc
    port_probe.cc
    redis_client.cc
    redis_server.cc
    socket.cc
  HEADERS
    endpoint_errors.h
    endpoint_list.h
    http_client.h
    port_probe.h
    redis_client.h
    redis_server.h
    socket.h
  DEPS base codec cluster cli/terminal platform/net platform/tls
  TESTS
    endpoint_list_test.cc
    redis_server_test.cc
  EXTERNAL fmt::fmt)
