ostraka_module(
  NAME cluster/placement
  LAYER 1b
  SOURCES
    internal/balance.cc
    internal/cluster_model.cc
    internal/shard_planner.cc
    internal/merges.cc
    internal/log_replicas.cc
    internal/read_replicas.cc
    step_validation.cc
    overview.cc
    cluster_info_text.cc
    hot_shards.cc
    place.cc
    plan.cc
    placement_simulator.cc
  HEADERS
    overview.h
    cluster_info.h
    cluster_info_text.h
    placement.h
    placement_simulator.h
  INTERNAL_HEADERS
    internal/balance.h
    internal/cluster_model.h
    internal/shard_planner.h
    internal/merges.h
    internal/log_replicas.h
    internal/read_replicas.h
  DEPS base model
  TESTS cluster_test.h cluster_info_text_test.cc hot_shards_test.cc plan_test.cc property_test.cc
        recorded_test.cc
  FUZZ picture_fuzz.cc
  TEST_DATA testdata)
