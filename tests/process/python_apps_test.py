"""Celery, RQ, the rate limiter `limits` and redis-py's lock, with default settings, on three nodes
whose leader is killed. No job is lost or run twice, and no limit is exceeded.

The clients use the two surviving nodes. These libraries guarantee nothing for a broken connection,
even with Redis: a job popped for it is lost. So the one RQ worker that loses its node is running a
job at that time, not fetching. scripts_test.py, queues_test.py and node_apps_test.py have more
clients on the killed node. django-redis deletes by pattern without scanning the database.
"""

import concurrent.futures
import contextlib
import gc
import itertools
import os
import pathlib
import signal
import subprocess
import sys
import threading

import jobs
from balancer import balancer
from harness import Cluster, die_with_parent, wait_until
from redis_py import missing, redis

try:
    import django.conf
    import django.core.cache
    import django_redis
    import limits
    import rq

    import celery_app
except ImportError as error:
    missing(f"python3-{error.name}".replace("_", "-"))

PATIENCE = 60  # seconds
CLIENTS = 4
RQ_WORKER = ["-c", "import rq.cli; rq.cli.main()", "worker", "--url"]


@contextlib.contextmanager
def workers(folder, commands):
    """Runs Python with each argument list. No worker may exit by itself."""
    log = folder / "workers.log"
    with open(log, "wb") as output:
        running = [subprocess.Popen([sys.executable, *words], stdout=output, stderr=output,
                                    cwd=pathlib.Path(__file__).parent, start_new_session=True,
                                    preexec_fn=die_with_parent) for words in commands]
    try:
        yield
        assert all(worker.poll() is None for worker in running), "a worker has ended"
    except BaseException:
        print(log.read_text(errors="replace")[-6000:])
        raise
    finally:
        for worker in running:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(worker.pid, signal.SIGKILL)  # including its forked children
            worker.wait()


def submit_through_a_kill(submit, count, journal, kill):
    """Returns the result of `submit`. The kill happens while jobs are in flight."""
    journal.touch()
    sent = [submit(str(journal), number) for number in range(count // 2)]
    wait_until(lambda: len(jobs.done(journal)) > 0, "the first job is done")
    killer = threading.Thread(target=kill)
    killer.start()
    sent += [submit(str(journal), number) for number in range(count // 2, count - 10)]
    killer.join()
    return sent + [submit(str(journal), number) for number in range(count - 10, count)]


def check_celery(urls, kill, folder):
    count, journal, app = 200, folder / "celery", celery_app.app
    app.conf.update(broker_url=urls[0], result_backend=urls[0])
    # Without --concurrency, Celery would fork once per CPU.
    commands = [["-m", "celery", "--app", "celery_app", "--broker", url, "--result-backend", url,
                 "worker", "--hostname", f"w{i}", "--concurrency", "2"]
                for i, url in enumerate(urls)]
    with workers(folder, commands):
        wait_until(lambda: len(app.control.ping(limit=2)) == 2, "both workers answer")
        results = submit_through_a_kill(celery_app.square.delay, count, journal, kill)
        assert [result.get(PATIENCE) for result in results] == [n * n for n in range(count)]
        client = redis.from_url(urls[1])
        wait_until(lambda: client.exists("celery", "unacked") == 0,
                   "nothing is left that would be done again")
    assert jobs.done(journal) == list(range(count)), jobs.done(journal)
    return f"Celery: {count} tasks done once, with their results"


def check_rq(urls, kill, folder):
    count, journal = 60, folder / "rq"
    queue = rq.Queue(connection=redis.from_url(urls[0]))
    with workers(folder, [[*RQ_WORKER, url] for url in urls]):
        wait_until(lambda: rq.Worker.count(queue=queue) == 2, "both workers are there")
        sent = submit_through_a_kill(lambda *given: queue.enqueue(jobs.square, *given), count,
                                     journal, kill)
        wait_until(lambda: queue.finished_job_registry.count == count, "every job")
        assert [job.return_value() for job in sent] == [n * n for n in range(count)]
        assert queue.count == queue.failed_job_registry.count == 0
    assert jobs.done(journal) == list(range(count)), jobs.done(journal)
    return f"RQ: {count} jobs done once, with their results"


def check_rq_at_the_leader(cluster, folder):
    """The worker finishes its job through another node and fetches later jobs there."""
    count, journal, sign = 4, folder / "rq-moving", folder / "sign"
    leader = cluster.wait_for_leader()
    ports = [leader.redis, *(node.redis for node in cluster.nodes if node is not leader)]
    queue = rq.Queue("moving", connection=redis.from_url(f"redis://127.0.0.1:{ports[2]}"))
    journal.touch()
    sent = [queue.enqueue(jobs.square_when_told, str(journal), number, str(sign))
            for number in range(count)]
    with balancer(ports) as front, workers(folder, [
            [*RQ_WORKER, f"redis://127.0.0.1:{front.server_address[1]}", queue.name]]):
        wait_until(lambda: jobs.done(journal) == [0], "it holds the first job")
        assert set(front.standing) == {leader.redis}
        leader.kill()
        wait_until(lambda: leader.redis not in front.standing, "its connections break")
        sign.touch()
        wait_until(lambda: queue.finished_job_registry.count == count, "every job")
        assert [job.return_value() for job in sent] == [n * n for n in range(count)]
        assert queue.count == queue.failed_job_registry.count == 0
    assert jobs.done(journal) == list(range(count)), jobs.done(journal)
    return f"RQ: {count} jobs done once by a worker that has lost its node"


def side_by_side(client, urls):
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as threads:
        return list(threads.map(client, itertools.islice(itertools.cycle(urls), CLIENTS)))


def check_rate_limiter(urls, kill, _folder):
    """A lost hit would admit too many requests, and a duplicated hit too few."""
    limit, numbers = limits.parse("300/day"), itertools.count()
    kinds = (limits.strategies.FixedWindowRateLimiter, limits.strategies.MovingWindowRateLimiter)

    def client(url):
        storage, passed = limits.storage.storage_from_string(url), []
        while (number := next(numbers)) < limit.amount + 100:
            if number == limit.amount // 2:
                kill()
            passed += [kind for kind in kinds if kind(storage).hit(limit, kind.__name__)]
        return passed
    passed = sum(side_by_side(client, urls), [])
    for kind in kinds:
        assert passed.count(kind) == limit.amount, f"{kind} let {passed.count(kind)} pass"
    return f"limits: exactly {limit.amount} hits passed a fixed and a moving window"


def check_lock(urls, kill, _folder):
    """The lock's holder kills the leader and still holds the lock."""
    turns, held = 25, threading.Lock()

    def client(url):
        connection = redis.from_url(url)
        for _ in range(turns):
            with connection.lock("lock"):
                assert held.acquire(blocking=False), "the lock has two holders"
                number = int(connection.get("number") or 0)
                if number == turns:
                    kill()
                    assert not connection.lock("lock").acquire(blocking=False)
                connection.set("number", number + 1)
                held.release()
    side_by_side(client, urls)
    assert int(redis.from_url(urls[0]).get("number")) == CLIENTS * turns
    return f"lock: {CLIENTS * turns} holders, one at a time"


def check_django_cache(node):
    """By default, `delete_pattern` asks SCAN for ten keys at a time."""
    django.conf.settings.configure(CACHES={"default": {
        "BACKEND": "django_redis.cache.RedisCache",
        "LOCATION": f"redis://127.0.0.1:{node.redis}/1"}})
    cache = django.core.cache.cache
    others = [f"{kind}:{number}" for kind in ("page", "view") for number in range(2500)]
    cache.set_many(dict.fromkeys([*others, *(f"user:42:{number}" for number in range(25))], "v"))
    assert cache.delete_pattern("user:42:*") == 25
    client = django_redis.get_redis_connection()
    scans = client.info("commandstats")["cmdstat_scan"]["calls"]
    assert scans < 10 and client.dbsize() == len(others), scans
    return f"django-redis: 25 keys among {len(others)} deleted with {scans} calls of SCAN"


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        print(" ", check_django_cache(cluster.wait_for_leader()), flush=True)
        for check in (check_celery, check_rq, check_rate_limiter, check_lock):
            leader = cluster.wait_for_leader()
            urls = [f"redis://127.0.0.1:{n.redis}" for n in cluster.nodes if n is not leader]
            print(" ", check(urls, leader.kill, pathlib.Path(cluster.folder)), flush=True)
            assert leader.has_ended()
            # Celery results contact their node when collected, and it may be killed next.
            gc.collect()
            leader.start()
            cluster.wait_until_whole()
        print(" ", check_rq_at_the_leader(cluster, pathlib.Path(cluster.folder)), flush=True)
    print("ok")


if __name__ == "__main__":
    main()
