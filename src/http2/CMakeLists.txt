ostraka_module(
  NAME http2
  LAYER 2
  HEADERS library.h
  DEPS base port)
