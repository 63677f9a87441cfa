"""The Debian maintainer scripts, and the settings of the manifests that the manual promises.

The scripts run on a temporary directory. Their PATH has only mkdir, rm and stubs."""

import pathlib
import re
import shutil
import subprocess
import tempfile

from harness import HANG_SECONDS

ROOT = pathlib.Path(__file__).resolve().parents[2]
STUBS = {
    "systemctl": 'if [ "$1" = list-units ]; then\n'
                 '  echo "ostraka.service active"; echo "ostraka@n2.service active"\nfi',
    "getent": "exit 2", "useradd": "", "userdel": "", "chown": ""}


class Machine:
    def __init__(self, folder):
        self.root = pathlib.Path(folder)
        self.data, self.calls = self.root / "var/lib/ostraka", self.root / "calls"
        for path in ("bin", "var/lib", "run/systemd/system", "etc/ostraka"):
            (self.root / path).mkdir(parents=True)
        for name in ("mkdir", "rm"):
            (self.root / "bin" / name).symlink_to(shutil.which(name))
        for name, body in STUBS.items():
            stub = self.root / "bin" / name
            stub.write_text(f'#!/bin/sh\necho "{name} $*" >>{self.calls}\n{body}\n')
            stub.chmod(0o755)

    def run(self, script, *arguments):
        """Returns the calls of the stubs."""
        text = (ROOT / "packaging/debian" / script).read_text()
        # Every absolute path moves into the temporary directory.
        text = re.sub(r"""(?<=[\s"'=])/(?=\w)""", f"{self.root}/", text)
        self.calls.write_text("")
        subprocess.run(["/bin/sh", "-c", text, script, *arguments], check=True,
                       env={"PATH": str(self.root / "bin")}, timeout=HANG_SECONDS)
        return self.calls.read_text()


def check_install(machine):
    calls = machine.run("postinst", "configure", "")
    assert re.search(r"^useradd .* ostraka$", calls, re.MULTILINE), calls
    assert machine.data.is_dir() and not re.search("start|enable", calls), calls


def check_upgrade(machine):
    (machine.data / "data").write_text("kept")
    calls = machine.run("prerm", "upgrade", "2") + machine.run("postrm", "upgrade", "2")
    assert not re.search("stop|disable", calls), calls
    calls = machine.run("postinst", "configure", "1")
    assert calls.endswith("systemctl try-restart ostraka.service\n"
                          "systemctl try-restart ostraka@n2.service\n"), calls
    assert (machine.data / "data").exists()


def check_remove_and_purge(machine):
    password = machine.root / "etc/ostraka/password"
    password.write_text("kept")
    machine.run("prerm", "remove")
    machine.run("postrm", "remove")
    assert (machine.data / "data").exists()
    machine.run("postrm", "purge")
    assert not machine.data.exists() and password.exists()
    # dpkg keeps these files at a removal, and deletes them at a purge.
    assert (ROOT / "packaging/debian/conffiles").read_text() == "/etc/ostraka/ostraka.toml\n"


def check_image():
    lines = (ROOT / "Containerfile").read_text().splitlines()
    assert {"USER ostraka", "VOLUME /data", "STOPSIGNAL SIGTERM"} <= set(lines)
    # Without a shell, the server is PID 1.
    assert lines[-1].startswith('ENTRYPOINT ["ostraka", "server", "--data-dir", "/data"')


def check_compose_ports():
    text = (ROOT / "packaging/compose/compose.yaml").read_text()
    assert re.findall("ports: (.*)", text) == [
        f'["127.0.0.1:{6379 + i}:6379", "127.0.0.1:{8379 + i}:8379"]' for i in range(3)]


def check_chart_settings():
    """containers_test.py installs the chart, but runs no scheduler and no kubelet."""
    chart = ROOT / "packaging/helm/ostraka"
    text = " ".join((chart / "templates/statefulset.yaml").read_text().split())
    assert "\nrequireDistinctNodes: true" in (chart / "values.yaml").read_text()
    for setting in ("minReadySeconds: 30",
                    "if .Values.requireDistinctNodes }} affinity: podAntiAffinity: "
                    "requiredDuringSchedulingIgnoredDuringExecution: "
                    "- topologyKey: kubernetes.io/hostname",
                    "topologySpreadConstraints: - topologyKey: topology.kubernetes.io/zone"):
        assert setting in text, setting
    assert "persistentVolumeClaimRetentionPolicy" not in text, "by default, claims are kept"
    probe = re.search(r"startupProbe:.*?periodSeconds: (\d+) .*?failureThreshold: (\d+)", text)
    assert int(probe[1]) * int(probe[2]) == 24 * 3600


def main():
    with tempfile.TemporaryDirectory(prefix="ostraka-test-") as folder:
        machine = Machine(folder)
        check_install(machine)
        check_upgrade(machine)
        check_remove_and_purge(machine)
    check_image()
    check_compose_ports()
    check_chart_settings()
    print("ok")


if __name__ == "__main__":
    main()
