"""Temporary test certificates, created with the `openssl` command."""

import pathlib
import shutil
import subprocess
import time

from harness import skip

DAY = 24 * 3600
# Python 3.13 does not trust a CA without a key usage extension.
FOR_SIGNING = "keyUsage=critical,keyCertSign,cRLSign"
# Settings for `openssl ca`, the only command that can revoke and accepts any dates in every
# version.
SETTINGS = """
[ca]
default_ca = own
[own]
database = {records}/index
new_certs_dir = {records}
serial = {records}/serial
rand_serial = yes
unique_subject = no
default_md = sha256
default_crl_days = 30
copy_extensions = copyall
x509_extensions = extensions
policy = names
[names]
commonName = supplied
[extensions]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
"""


class Certificate:
    """A certificate and key as PEM files."""

    def __init__(self, stem: pathlib.Path) -> None:
        self.cert = stem.with_name(stem.name + ".crt")
        self.key = stem.with_name(stem.name + ".key")


class Authority(Certificate):
    """A CA in a test folder. It is self-signed unless another CA is `above` it."""

    def __init__(self, folder: pathlib.Path, name: str, above: "Authority | None" = None,
                 days: int = 365) -> None:
        if shutil.which("openssl") is None:
            skip("the command openssl is not installed")
        super().__init__(folder / name)
        self.folder = folder
        records = folder / f"{name}.records"
        records.mkdir()
        (records / "index").touch()
        self.settings = records / "settings"
        self.settings.write_text(SETTINGS.format(records=records))
        if above is None:
            _request(self, name, [FOR_SIGNING], "-x509", "-days", str(days), "-out", str(self.cert))
        else:
            above._sign(self, name, [FOR_SIGNING, "basicConstraints=critical,CA:true"], -2, days)

    def issue(self, name: str, *alternative: str, days: int = 90, from_day: int = -2,
              purpose: str = "", common_name: str = "") -> Certificate:
        """Issues a new certificate for these names and addresses, such as "DNS:n1". Both ends of
        its validity are relative to now."""
        made = Certificate(self.folder / name)
        extensions = ["subjectAltName=" + ",".join(alternative or ("IP:127.0.0.1",))]
        if purpose:
            extensions.append(f"extendedKeyUsage={purpose}")
        self._sign(made, common_name or name, extensions, from_day, days)
        return made

    def revoke(self, certificate: Certificate) -> str:
        """Returns the complete revocation list in PEM."""
        self._ca("-revoke", str(certificate.cert))
        return self._ca("-gencrl")

    def _sign(self, made: Certificate, name: str, extensions: list[str], from_day: int,
              to_day: int) -> None:
        asked = str(made.cert.with_suffix(".csr"))
        _request(made, name, extensions, "-out", asked)
        self._ca("-batch", "-notext", "-startdate", _date(from_day), "-enddate", _date(to_day),
                 "-in", asked, "-out", str(made.cert))

    def _ca(self, *words: str) -> str:
        return _openssl("ca", "-config", str(self.settings), "-cert", str(self.cert),
                        "-keyfile", str(self.key), *words)


def _date(day: int) -> str:
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + day * DAY))


def _request(made: Certificate, name: str, extensions: list[str], *words: str) -> None:
    _openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
             "-subj", f"/CN={name}", "-keyout", str(made.key), *words,
             *(word for extension in extensions for word in ("-addext", extension)))


def _openssl(*words: str) -> str:
    done = subprocess.run(["openssl", *words], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout
