ostraka_module(
  NAME router
  LAYER 4a
  SOURCES
    caller.cc
    cluster_router.cc
    internal/cluster_session.cc
    internal/flush_scatter.cc
    internal/frames.cc
    internal/leader_side.cc
    internal/ordered_session.cc
    internal/read_path.cc
    internal/read_path_sessions.cc
    internal/read_scatter.cc
    internal/read_spread.cc
    internal/reads_in_log.cc
    internal/shard_routers.cc
    internal/sharded_session.cc
    internal/sharded_session_scatter.cc
    internal/sharded_waits.cc
    internal/wait_frames.cc
    internal/wait_path.cc
    internal/write_path.cc
    internal/write_run.cc
    node_router.cc
    shard_map.cc
    sharded/async_calls.cc
    sharded/command_route.cc
    sharded/commit_wait.cc
    sharded/scatter.cc
    sharded/shard_pipelines.cc
    sharded/sharded_context.cc
    waiting_room.cc
  HEADERS
    caller.h
    cluster_router.h
    keyspace_server.h
    node_router.h
    router.h
    session_mark.h
    shard.h
    shard_map.h
    shard_walk.h
    sharded/async_calls.h
    sharded/command_route.h
    sharded/commit_wait.h
    sharded/routed_call.h
    sharded/scatter.h
    sharded/sharded_context.h
    transaction_layer.h
    waiter.h
    waiting_room.h
  INTERNAL_HEADERS
    internal/client_session.h
    internal/cluster_session.h
    internal/context.h
    internal/flush_scatter.h
    internal/frames.h
    internal/home_script.h
    internal/leader_side.h
    internal/ordered_session.h
    internal/read_path.h
    internal/read_scatter.h
    internal/read_spread.h
    internal/reads_in_log.h
    internal/shard_routers.h
    internal/sharded_session.h
    internal/sharded_waits.h
    internal/slot_ring.h
    internal/wait_frames.h
    internal/wait_path.h
    internal/write_path.h
    internal/write_queue_time.h
    internal/write_run.h
    sharded/session_services.h
    sharded/shard_pipelines.h
  DEPS base model port codec protocol/core kv replica peer
  TESTS cluster_router_test.cc cluster_world_test.h frame_size_test.cc frames_test.cc
        moving_world_test.cc moving_world_test.h order_test.cc overload_test.cc
        resend_test.cc router_test.cc router_world_test.h scatter_test.cc
        shard_map_test.cc turned_away_test.cc waiting_room_test.cc waiting_test.cc
        waiting_world_test.h
  TEST_DEPS engine_memory sim_ports
  FUZZ frames_fuzz.cc)
