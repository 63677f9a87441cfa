"""The files from `cmake --install` work in place: both programs, manual pages, units, completion
and settings."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import tomllib

from harness import binary


def run(*words, **how):
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False, **how)


def only(root, pattern):
    found = list(root.rglob(pattern))
    assert len(found) == 1, f"{pattern}: {found}"
    return found[0]


def check_units(root, program):
    for name, *own in (("ostraka.service", "--data-dir /var/lib/ostraka/data"),
                       ("ostraka@.service", "/%i.toml --name %i --data-dir /var/lib/ostraka/%i")):
        unit = only(root, name).read_text()
        assert not re.search("@[A-Z_]+@", unit), f"{name}: something was not filled in"
        path = next(line for line in unit.splitlines() if line.startswith("ExecStart="))
        assert path.startswith(f"ExecStart=/{program.relative_to(root)} server --config "), path
        for needed in ("Type=notify", "User=ostraka", "LimitNOFILE=", "io_uring_setup",
                       "Restart=on-failure", "RestartPreventExitStatus=2 5 6",
                       "ProtectSystem=strict", "ExecReload=", "StateDirectory=ostraka",
                       "LimitNICE=+0", *own):
            assert needed in unit, f"{name}: {needed} is missing"
        assert "StartLimitIntervalSec=0" in unit.partition("[Service]")[0], name


def check_completion(root, program):
    """Completion files are where each shell expects them, and match the program's output."""
    for shell, path in (("bash", "bash-completion/completions/ostraka"),
                        ("zsh", "zsh/vendor-completions/_ostraka")):
        assert only(root, path).read_text() == run(program, "completion", shell).stdout, path


def main():
    build = pathlib.Path(binary()).parents[1]
    with tempfile.TemporaryDirectory(prefix="ostraka-install-") as folder:
        root = pathlib.Path(folder)
        done = run("cmake", "--install", str(build), env={**os.environ, "DESTDIR": folder})
        assert done.returncode == 0, done.stderr
        program = next(path for path in root.rglob("ostraka") if path.parent.name == "bin")
        assert run(program, "version").stdout.startswith("ostraka ")
        listed = run(program, "lab", "list")
        assert listed.returncode == 0 and "two_generals" in listed.stdout, listed.stderr
        assert only(root, "ostraka-server.1").read_text().startswith(".TH ostraka-server 1")
        assert "rocksdb" in only(root, "copyright").read_text().lower()
        check_units(root, program)
        check_completion(root, program)
        # Every setting that the file offers is one that the server knows.
        settings = only(root, "ostraka.toml").read_text()
        offered = "\n".join(line[1:] for line in settings.splitlines()
                            if line.startswith("#") and " = " in line and line[1] != " ")
        keys = {**tomllib.loads(offered), **tomllib.loads(settings)}
        known = run(program, "server", "--help").stdout
        assert keys and all(f"--{key}" in known for key in keys), keys
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
