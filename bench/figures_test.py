#!/usr/bin/env python3
"""Tests of the calculations of the benchmark programs, and of when they are void."""
import json
import os
import tempfile
import unittest
from unittest import mock

import measures
import scale
import shards
import storage
import systems


def ended(code=0, **fields):
    report = {"errors": 0, "first_error": "-ERR", "operations": 9, "absent": 0, **fields}
    return mock.Mock(returncode=code, communicate=lambda: (json.dumps(report), "a complaint"))


class Loads(unittest.TestCase):
    def test_a_failed_or_partial_load_ends_the_program(self):
        self.assertEqual(shards.end(ended(absent=1))["operations"], 9)
        self.assertRaisesRegex(SystemExit, "-ERR", shards.end, ended(1, errors=1))
        self.assertRaisesRegex(SystemExit, "a complaint", shards.end, ended(1))
        self.assertRaisesRegex(SystemExit, "found nothing", shards.end, ended(absent=1), True)

    def test_ratios_are_taken_within_a_round(self):
        def way(rate, cpu):
            return {"rate": rate, "p50_ms": 1.0, "cpu_us": cpu}
        rounds = [{"a": way(100, 10), "b": way(50, 20)}, {"a": way(10, 100), "b": way(8, 110)},
                  {"a": way(50, 20), "b": way(30, 30)}]
        line = shards.turn_lines(["a", "b"], rounds)[1]
        self.assertIn("rate against the first 0.60 (0.50 to 0.80)", line)
        self.assertIn("CPU 1.50 (1.10 to 2.00)", line)

    def test_redis_benchmarks_table_is_read_by_its_column_names(self):
        text = 'WARNING: no CONFIG\n"test","rps","avg","p50_latency_ms"\n"SET","1500.5","9","0.7"\n'
        self.assertEqual(shards.read_csv(text), {"rate": 1500.5, "p50_ms": 0.7})

    def test_a_peer_comes_from_its_own_folder_or_from_path(self):
        with tempfile.TemporaryDirectory() as folder, \
                mock.patch.object(systems, "PEER_FOLDER", folder):
            for path in ("valkey/bin/redis-server", "etcd/bin/etcdctl"):
                os.makedirs(os.path.join(folder, path))
            self.assertEqual(systems.peer_program("redis-server"), "redis-server")
            self.assertEqual(systems.peer_program("etcdctl"), f"{folder}/etcd/bin/etcdctl")


class ScaleOut(unittest.TestCase):
    @staticmethod
    def summary(**fields):
        return scale.summarize([
            {"system": "sharded", "load": load, "nodes": nodes, "rate": rate, "cpu_us": 50.0,
             "quota_used": 1.0, "throttled": 0.9, "client_cores": 0.2, "new_leaders": 1, **fields}
            for load in scale.LOADS
            for nodes, rate in ((3, 100.0), (12, 300.0), (3, 10.0), (12, 20.0))])

    def test_ratios_are_to_the_smallest_cluster_of_the_same_round(self):
        row = self.summary()[1]
        self.assertEqual([row["nodes"], row["ratios"], row["new_leaders"]], [12, [3, 2], 2])
        self.assertIn("| 2.50 (2.00 to 3.00) |", scale.table(self.summary()))
        self.assertEqual(scale.chart(self.summary(), 0.1).count("2.5 ×"), 2)

    def test_void_unless_the_quotas_are_the_limit(self):
        self.assertEqual(list(scale.void_reasons(self.summary())), [])
        self.assertIn("only 50%", next(scale.void_reasons(self.summary(quota_used=0.5))))
        self.assertIn("the client", next(scale.void_reasons(self.summary(client_cores=0.9))))


class Cold(unittest.TestCase):
    LOAD = {"operations": 1000, "throughput": 500.0, "seconds": 2.0, "p99_ms": 5.0,
            "client_cpu_us_per_op": 1000.0}

    def judge(self, **used):
        used = {"misses": 1000, "read_bytes": 8192 * 1000, "cpu": 2.0, **used}
        return storage.judge_cold(self.LOAD, used, disk=2000.0, idle_ms=0.5, busy_ms=2.0)

    def test_figures(self):
        row = self.judge()
        self.assertEqual([row[name] for name in ("share", "read_kib", "cores", "cached_ratio")],
                         [0.25, 8, 1.5, 4])
        self.assertIn("0.25 of the disk's 2,000/s", storage.cold_line(row))

    def test_reads_from_any_cache_are_void(self):
        self.assertRaisesRegex(SystemExit, "11% of the reads", self.judge, misses=890)
        self.assertRaisesRegex(SystemExit, "4000 bytes", self.judge, read_bytes=4_000_000)

    def test_quantile(self):
        self.assertEqual(storage.quantile(list(range(200, 0, -1)), 0.99), 198)
        self.assertEqual(storage.quantile([7], 0.99), 7)

    def test_defaults_depend_on_the_figure_and_yield_to_options(self):
        ycsb = storage.arguments(["ycsb"])
        self.assertEqual(ycsb.data_mb, 10 * (ycsb.cache_mb + storage.BLOCK_CACHE_MB))
        quick = storage.arguments(["cold", "--quick", "--data-mb", "7"])
        self.assertEqual((quick.data_mb, quick.rounds), (7, 1))


class Steady(unittest.TestCase):
    @staticmethod
    def interval(rate=100.0, disk_mib=10):
        load = {"throughput": rate, "writes": 1000, "p99_ms": 2.0, "max_ms": 9.0,
                "write_outage_ms": 500.0, "busy": 1}
        return storage.judge_interval(load, written=3 * 5 * 1000 * storage.RECORD_BYTES,
                                      stored=3 * disk_mib << 20, nodes=3)

    def test_amplification_and_disk_use_are_per_node(self):
        self.assertEqual((self.interval()["amplification"], self.interval()["disk_mib"]), (5, 10))

    def test_the_last_third_is_compared_with_the_middle(self):
        for last, verdict in ((self.interval(95.0), "steady"), (self.interval(80.0), "NOT STEADY"),
                              (self.interval(disk_mib=12), "NOT STEADY")):
            lines = storage.steady_lines([self.interval(900.0, 1), self.interval(), last])
            self.assertEqual(lines[1].split(":")[0], verdict)
            self.assertIn("stalled for 1.5 s, 3 busy", lines[2])


class Availability(unittest.TestCase):
    LOAD = {"seconds": 20.0, "write_outage_ms": 1000.0, "longest_write_gap_ms": 700.0, "errors": 2,
            "busy": 1, "checked": 50, "lost": 0, "unchecked": 0}

    def test_is_the_share_of_time_without_an_outage(self):
        row = measures.judge_faults(self.LOAD, 2)
        self.assertEqual((row["availability"], row["refused"]), (0.95, 3))

    def test_counts_only_if_every_write_is_read_back(self):
        for wrong in ({"lost": 1}, {"unchecked": 1}, {"checked": 0}):
            self.assertRaises(SystemExit, measures.judge_faults, {**self.LOAD, **wrong}, 2)


if __name__ == "__main__":
    unittest.main()
