"""A real Kafka broker for tests. The package contains the broker, so a test needs no container.

    def test_orders(start_broker):
        address = start_broker("orders:6")

pytest finds the fixture start_broker by itself.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import typing

import pytest

_PROGRAM = pathlib.Path(__file__).with_name("blumfeld.exe" if os.name == "nt" else "blumfeld")
_unchecked: "list[Fault]" = []  # of all brokers, because a shared one does not know the present test


class Address(str):
    """The address of a broker: host:port. A secure broker also sets ca_file and admin_config."""

    registry_url: str = ""  # the value of schema.registry.url; https for a secure broker
    ca_file: "str | None" = None  # the certificate that clients must trust, as PEM
    admin_config: "str | None" = None  # the properties of a Java client for the user admin, who may do everything

    def fault(self, rule: str) -> "Fault":
        """Adds a rule with the words of `blumfeld fault add`, for example "redeliver --group billing".

        The rule ends with the present test, which fails if the rule has never applied.
        """
        fault = Fault(self, rule)
        _unchecked.append(fault)
        return fault

    def reset(self) -> None:
        """Returns the broker to its state after the start, like `blumfeld reset`."""
        for fault in _unchecked:
            if fault._address == self:
                fault.remove()
        self._run("reset")

    def _run(self, *words: str) -> typing.Any:
        login = [f"--command-config={self.admin_config}"] if self.admin_config else []
        env = {name: value for name, value in os.environ.items() if not name.startswith("BLUMFELD_")}  # they describe another cluster
        done = subprocess.run([str(_PROGRAM), *words, "--json", "-b", self, *login], capture_output=True, encoding="utf-8", env=env)
        if done.returncode != 0:
            raise RuntimeError(done.stderr.strip())
        return json.loads(done.stdout)


class Fault:
    """A rule in a running broker."""

    def __init__(self, address: Address, rule: str) -> None:
        self._address, self._rule = address, rule
        self._id = str(address._run("fault", "add", *shlex.split(rule))["id"])
        self._problem: "str | None" = None  # None until the rule is removed

    def wait(self) -> None:
        """Returns when the rule has applied, or raises an error after 30 seconds."""
        self._address._run("fault", "wait", self._id, "--timeout=30s")

    def remove(self) -> None:
        """Ends the rule before its test does. The test still fails if the rule has never applied."""
        if self._problem is None:
            try:
                self._problem = "" if self._address._run("fault", "clear", self._id)[0]["applied"] else "has never applied"
            except RuntimeError as error:
                self._problem = f"cannot be checked: {error}"


def _end_faults(address: "Address | None" = None, check: bool = True) -> None:
    __tracebackhide__ = True
    faults = [fault for fault in _unchecked if address in (None, fault._address)]
    for fault in faults:
        _unchecked.remove(fault)
        fault.remove()
    problems = [f"the fault {fault._rule!r} {fault._problem}" for fault in faults if fault._problem]
    if check and problems:
        raise AssertionError("; ".join(problems))


@pytest.hookimpl(trylast=True)
def pytest_runtest_call() -> None:
    """Runs after a test that has passed so far."""
    _end_faults()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown() -> None:
    """The rules of a failed or skipped test must not hit the next one."""
    _end_faults(check=False)


@contextlib.contextmanager
def broker(*topics, properties=None, secure=False, users=None, acls=(), init=None):
    """Runs a broker during a `with` block. The value is the address of the broker: host:port.

    A topic has the format of Blumfeld's flag --topic, for example "orders:6" or "prices:3,cleanup.policy=compact".
    The dict `properties` sets properties of the broker, for example {"auto.create.topics.enable": False}.
    `init` is the path of a cluster file, as for the flag --init.

    With `secure`, `users` or `acls`, the broker has the flag --secure: clients need TLS, SCRAM and rights. The dict
    `users` has a password for each name. An ACL has the words of `blumfeld acl add`: "shop producer topic:orders".
    """
    secure = secure or users or acls
    command = [_PROGRAM, "--temporary", *(["--secure"] if secure else [])]
    command += [f"--topic={topic}" for topic in topics]
    command += [f"--init={os.fspath(init)}"] if init is not None else []
    command += [f"--override={key}={value}" for key, value in (properties or {}).items()]
    # The broker ends when its standard input closes. The system also closes the pipe if this process is killed.
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as process:
        try:
            ready = re.match(r"Blumfeld serves on (\S+) in \S+ data in (.*); try", process.stdout.readline())
            if not ready:
                raise RuntimeError("the broker did not start; its standard error shows the reason")
            address = Address(ready[1])
            address.registry_url = ("https://" if secure else "http://") + address
            if secure:
                address.ca_file = os.path.join(ready[2], "client", "ca.pem")
                address.admin_config = os.path.join(ready[2], "client", "client.properties")
                _admit(address, users or {}, acls)
            try:
                yield address
            except BaseException:
                _end_faults(address, check=False)
                raise
            _end_faults(address)
        finally:
            # It is not enough to close the pipe: the module multiprocessing can have copied it to another process,
            # which still runs. Windows has no such fork, and there terminate() would leave the broker no time to delete its data.
            if os.name != "nt":
                process.terminate()


def _admit(address: Address, users: "dict[str, str]", acls: "list[str]") -> None:
    steps = [(["user", "create", name], password) for name, password in users.items()]
    steps += [(["acl", "add", *acl.split()], "") for acl in acls]
    for words, password in steps:
        command = [_PROGRAM, *words, "--json", "--command-config", address.admin_config]
        subprocess.run(command, input=password.encode(), stdout=subprocess.DEVNULL, check=True)
    if steps:
        with contextlib.suppress(RuntimeError):  # a broker that refuses this also refuses a reset
            address._run("reset", "keep-users")


@pytest.fixture
def start_broker():
    """The function `broker`, without a `with` block: each broker ends with the test."""
    with contextlib.ExitStack() as brokers:
        yield lambda *topics, **options: brokers.enter_context(broker(*topics, **options))
