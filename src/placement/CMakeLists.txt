ostraka_module(
  NAME placement
  LAYER 1b
  SOURCES
    internal/balance.cc
    internal/cluster_model.cc
    internal/shard_planner.cc
    internal/merges.cc
    objection.cc
    overview.cc
    picture_text.cc
    place.cc
    plan.cc
    plan_simulation.cc
  HEADERS
    overview.h
    picture.h
    picture_text.h
    placement.h
    plan_simulation.h
  INTERNAL_HEADERS
    internal/balance.h
    internal/cluster_model.h
    internal/shard_planner.h
    internal/merges.h
  DEPS base model
  TESTS cluster_test.h picture_text_test.cc plan_test.cc property_test.cc recorded_test.cc
  FUZZ picture_fuzz.cc
  TEST_DATA testdata)
