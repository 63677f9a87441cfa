ostraka_module(
  NAME model
  LAYER 0
  HEADERS primary_config.h cluster_version.h directory.h etcd_keyspace_id.h ids.h membership.h
          lineage.h object_stores.h
          replication.h replication_descriptor.h replication_names.h shard.h
          labels.h shard_id_ranges.h cache_limit.h cache_lookup.h sites.h timeouts.h
          keyspace.h wanted_rules.h
  DEPS base
  TESTS lineage_test.cc replication_descriptor_test.cc)
