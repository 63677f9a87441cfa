ostraka_module(
  NAME platform/http2
  LAYER 2
  SOURCES library.cc
  HEADERS library.h
  DEPS base port
  EXTERNAL nghttp2::nghttp2)
