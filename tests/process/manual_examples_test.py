"""Runs the shell examples of the README and the getting-started page against the real program.

A block fenced as `sh` has one command per line, and each command must succeed. In a `console`
block, commands begin with `$ ` and the other lines are the expected output. Each page runs in its
own temporary folder, with every port replaced by a free port, including the default ports.
"""

import collections
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from harness import Redis, RedisError, binary, die_with_parent, free_ports, skip, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGES = ("README.md", "docs/getting-started.md")
SECONDS = 120  # only bounds a hang; nothing waits for it to pass
PAGE_ATTEMPTS = 4

DEFAULT_ADDRESSES = {"--redis": "127.0.0.1:6379", "--http": "127.0.0.1:8379",
                     "--peer": "127.0.0.1:7379"}
# --no-raw gives the output that a terminal shows. A later -p overrides the default port.
PREAMBLE = ('redis-cli() { command redis-cli --no-raw -p 6379 "$@"; }',
            "export OSTRAKA_ENDPOINT=redis://127.0.0.1:6379,http://127.0.0.1:8379")
PORT = re.compile(r"(127\.0\.0\.1:|localhost:|-p )(\d+)")

# A loaded machine causes elections and timeouts at any step.
NOT_EXECUTED = re.compile(r"\(error\) (NOLEADER|NOQUORUM|TRYAGAIN|BUSY)\b")
EXIT_RETRY = (1, 5)  # rejected, as a transfer to a lagging node is; transaction conflict
EXIT_UNKNOWN = (3, 4)  # no reply in time; unknown outcome

Example = collections.namedtuple("Example", "place command output")
Job = collections.namedtuple("Job", "process redis http")


class UnknownOutcome(Exception):
    """The command may have taken effect, so repeating it could change later output."""


def examples_of(page):
    """The commands of a page. `output` is a list of lines, or None in an `sh` block."""
    examples = []
    language = None
    lines = enumerate((ROOT / page).read_text(encoding="utf-8").splitlines(), 1)
    for number, line in lines:
        if line.startswith("```"):
            # Otherwise a shell example could escape this test by its fence.
            assert language or line in ("```sh", "```console"), f"{page}:{number}: sh or console?"
            language = None if language else line[3:]
        elif language == "console" and not line.startswith("$ "):
            examples[-1].output.append(line)
        elif language and line:
            command = line.removeprefix("$ ")
            while "<<EOF" in line and not command.endswith("\nEOF"):
                command += "\n" + next(lines)[1]
            examples.append(Example(f"{page}:{number}", command,
                                    [] if language == "console" else None))
    assert any(example.output for example in examples), f"{page} shows no output"
    return examples


def is_ready(job, databases):
    assert job.process.poll() is None, f"a server has ended: {job.process.args[-1]}"
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", job.http, timeout=10)) as c:
            c.request("GET", "/ready")
            if c.getresponse().status != 200:
                return False
        with Redis(job.redis) as client:
            for database in databases:
                client.call("SELECT", database)
                client.call("DBSIZE")  # needs every shard of the database
    except (OSError, RedisError, http.client.HTTPException):
        return False
    return True


class Shell:
    """The reader's terminal. Each command gets its own bash, so this class keeps what an
    interactive shell would keep: variables, the directory and the background jobs."""

    def __init__(self, folder):
        self.folder = folder
        self.preamble = list(PREAMBLE)
        self.ports = {}
        self.jobs = []
        self.logs = set()
        self.databases = [0]
        self.last_retry = None
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("OSTRAKA_", "REDISCLI_", "CELERY_"))}
        programs = folder / "build/release/bin"
        programs.mkdir(parents=True)
        (programs / "ostraka").symlink_to(pathlib.Path(binary()).resolve())

    def port(self, shown):
        if shown not in self.ports:
            self.ports[shown] = free_ports(1)[0]
        return self.ports[shown]

    def spawn(self, command, output):
        script = PORT.sub(lambda match: f"{match[1]}{self.port(match[2])}",
                          "\n".join([*self.preamble, command]))
        return subprocess.Popen(["bash", "-e", "-o", "pipefail", "-c", script], cwd=self.folder,
                                env=self.environment, stdin=subprocess.DEVNULL, stdout=output,
                                stderr=output, text=True, start_new_session=True,
                                preexec_fn=die_with_parent)

    def start_job(self, command):
        redis = web = None
        if "ostraka server" in command:
            for flag, address in DEFAULT_ADDRESSES.items():
                if flag not in command and not (flag == "--peer" and "--cluster" in command):
                    command = command.replace("ostraka server", f"ostraka server {flag} {address}")
            redis, web = (self.port(re.search(rf"{flag} \S+:(\d+)", command)[1])
                          for flag in ("--redis", "--http"))
        self.logs.update(re.findall(r">(\w+\.log)", command))
        self.jobs.append(Job(self.spawn(f"exec {command}", None), redis, web))

    def end_job(self, index, how):
        process = self.jobs[index].process
        process.send_signal(how)
        process.wait(SECONDS)
        self.jobs[index] = None

    def end_jobs(self, how):
        # The latest job first, so that an application stops while its servers still run.
        for index in reversed(range(len(self.jobs))):
            if self.jobs[index]:
                self.end_job(index, how)

    def wait_for_servers(self):
        """Replaces the time that a reader takes between two commands."""
        servers = [job for job in self.jobs if job and job.redis]
        wait_until(lambda: all(is_ready(job, self.databases) for job in servers),
                   "every server serves every database")

    def attempt(self, example):
        """True if the command ran as shown; False if it had no effect and can be repeated."""
        self.wait_for_servers()
        with self.spawn(example.command, subprocess.PIPE) as process:
            try:
                output, errors = process.communicate(timeout=SECONDS)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                raise
        code = process.returncode
        report = f"{example.place}: {example.command}\nexit code {code}\n{output}{errors}"
        if output.startswith("(error) UNKNOWN") or code in EXIT_UNKNOWN:
            raise UnknownOutcome(report)
        if NOT_EXECUTED.match(output) or code in EXIT_RETRY:
            if report != self.last_retry:
                print(f"retrying {report}", flush=True)
            self.last_retry = report
            return False
        assert code == 0, report
        if example.output is None:
            assert not output.startswith("(error)"), report  # redis-cli exits with 0 regardless
        else:
            assert output.splitlines() == example.output, f"{report}expected {example.output}"
        return True

    def run(self, example):
        command = example.command
        if command.startswith("scripts/"):
            # These build the program and run this test. process.demo covers `ostraka demo`.
            assert os.access(ROOT / command.split()[0], os.X_OK), example
        elif command.startswith(("export ", "cd ")):
            self.preamble.append(command)
        elif command.endswith(" &"):
            self.start_job(command.removesuffix(" &"))
        elif killed := re.fullmatch(r"kill -9 %(\d+)", command):
            self.end_job(int(killed[1]) - 1, signal.SIGKILL)
        elif command == "kill $(jobs -p)":
            self.end_jobs(signal.SIGTERM)
        else:
            wait_until(lambda: self.attempt(example), f"{example.place} succeeds")
            if created := re.search(r"keyspace create .*--db (\d+)", command):
                self.databases.append(created[1])


def run_page(examples):
    with tempfile.TemporaryDirectory(prefix="ostraka-manual-") as name:
        shell = Shell(pathlib.Path(name))
        try:
            for example in examples:
                shell.run(example)
        except Exception:
            for log in sorted(shell.folder.glob("**/*.log")):
                if log.name in shell.logs:
                    print(f"--- {log.name}\n{log.read_text(errors='replace')[-3000:]}")
            raise
        finally:
            shell.end_jobs(signal.SIGKILL)


def python_with_celery():
    """Debian's packages are visible only to Debian's Python, which may not be first in the path."""
    for python in filter(shutil.which, ("python3", "/usr/bin/python3")):
        if subprocess.run([python, "-c", "import celery, redis"], capture_output=True,
                          check=False).returncode == 0:
            return python
    return None


def runnable(examples):
    python = python_with_celery()
    for example in examples:
        if not example.command.startswith("python3 "):
            yield example
        elif python:
            yield example._replace(command=example.command.replace("python3", python, 1))
        else:
            print(f"{example.place} is not run: Celery is not installed")


def check_page(page):
    examples = list(runnable(examples_of(page)))
    for _ in range(PAGE_ATTEMPTS):
        try:
            run_page(examples)
        except UnknownOutcome as outcome:
            print(f"starting the page again after {outcome}", flush=True)
        else:
            print(f"{page}: {len(examples)} commands")
            return
    raise AssertionError(f"{page}: unknown outcome in each of {PAGE_ATTEMPTS} attempts")


def main():
    binary()
    if shutil.which("redis-cli") is None:
        skip("redis-cli is not installed")
    for page in PAGES:
        check_page(page)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
