ostraka_module(
  NAME gateway/grpc
  LAYER 4a
  SOURCES
    client.cc
    internal/connection.cc
    internal/dispatch.cc
    internal/grpc_call.cc
    internal/grpc_wire.cc
    internal/http1_transport.cc
    internal/http2_transport.cc
    internal/json_call.cc
    internal/json_wire.cc
    internal/request_head.cc
    internal/server_call.cc
    internal/websocket_transport.cc
    internal/websocket_wire.cc
    server.cc
  HEADERS call.h client.h method_stats.h server.h
  INTERNAL_HEADERS
    internal/byte_queue.h
    internal/connection.h
    internal/context.h
    internal/dispatch.h
    internal/exchange.h
    internal/grpc_wire.h
    internal/json_wire.h
    internal/request_head.h
    internal/server_call.h
    internal/transport.h
    internal/websocket_wire.h
  DEPS base port codec gateway/admission gateway/memory
  TESTS grpc_test.cc json_gateway_test.cc testing/rig_test.h websocket_test.cc
  TEST_DEPS platform/http2 platform/sim_ports
  FUZZ connection_fuzz.cc wire_fuzz.cc
  TEST_DATA testdata)
