ostraka_module(
  NAME gateway/grpc
  LAYER 4a
  HEADERS call.h client.h server.h
  DEPS base port codec gateway/memory)
