ostraka_module(
  NAME cluster/multi_leader
  LAYER 5a
  SOURCES cell_feed.cc clock_probe.cc collector.cc local_keyspace.cc messages.cc metrics.cc
          progress.cc puller.cc service.cc source.cc
  HEADERS host.h service.h status.h
  INTERNAL_HEADERS cell_feed.h clock_probe.h collector.h local_keyspace.h messages.h progress.h
                   puller.h source.h
  DEPS base model port codec storage/crdt routing/router routing/changes cluster/link
  TESTS progress_test.cc
  FUZZ site_formats_fuzz.cc)
