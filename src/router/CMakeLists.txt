ostraka_module(
  NAME router
  LAYER 4a
  SOURCES
    cluster_router.cc
    internal/apart.cc
    internal/apart_elements.cc
    internal/apart_run.cc
    internal/apart_streams.cc
    internal/apart_values.cc
    internal/claiming.cc
    internal/cluster_session.cc
    internal/command_route.cc
    internal/command_run.cc
    internal/coordinator.cc
    internal/emptying.cc
    internal/errands.cc
    internal/flush_scatter.cc
    internal/frames.cc
    internal/janitor.cc
    internal/leader_side.cc
    internal/open_transaction.cc
    internal/read_path.cc
    internal/read_scatter.cc
    internal/read_spread.cc
    internal/reads_in_log.cc
    internal/round.cc
    internal/scatter.cc
    internal/shard_routers.cc
    internal/sharded_context.cc
    internal/sharded_session.cc
    internal/sharded_session_claims.cc
    internal/sharded_session_scatter.cc
    internal/sharded_waits.cc
    internal/spread_scripts.cc
    internal/two_phases.cc
    internal/wait_frames.cc
    internal/wait_path.cc
    internal/workspace.cc
    internal/workspace_command.cc
    internal/workspace_commit.cc
    internal/write_path.cc
    node_router.cc
    shard_map.cc
    waiting_room.cc
  HEADERS
    cluster_router.h
    node_router.h
    router.h
    shard.h
    shard_map.h
    waiter.h
    waiting_room.h
  INTERNAL_HEADERS
    internal/apart.h
    internal/apart_run.h
    internal/claiming.h
    internal/client_session.h
    internal/cluster_session.h
    internal/command_route.h
    internal/command_run.h
    internal/context.h
    internal/coordinator.h
    internal/emptying.h
    internal/errands.h
    internal/flush_scatter.h
    internal/frames.h
    internal/janitor.h
    internal/leader_side.h
    internal/open_transaction.h
    internal/read_path.h
    internal/read_scatter.h
    internal/read_spread.h
    internal/reads_in_log.h
    internal/round.h
    internal/routed_call.h
    internal/scatter.h
    internal/shard_routers.h
    internal/sharded_context.h
    internal/sharded_session.h
    internal/sharded_waits.h
    internal/slot_ring.h
    internal/spread_scripts.h
    internal/two_phases.h
    internal/wait_frames.h
    internal/wait_path.h
    internal/workspace.h
    internal/write_path.h
    internal/write_queue_time.h
  DEPS base model port codec protocol/core kv replica peer
  TESTS cluster_router_test.cc cluster_world_test.h frame_size_test.cc frames_test.cc
        moving_world_test.cc moving_world_test.h order_test.cc overload_test.cc
        resend_test.cc router_test.cc router_world_test.h scatter_test.cc
        shard_map_test.cc turned_away_test.cc waiting_room_test.cc waiting_test.cc
        waiting_world_test.h
  TEST_DEPS engine_memory sim_ports
  FUZZ frames_fuzz.cc)
