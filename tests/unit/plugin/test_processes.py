"""What the plugin passes to kubectl and etcdctl, and what it leaves behind."""

import io
import os
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from kubectl_etcd.cluster import etcdctl
from kubectl_etcd.commands import why
from tests.unit.plugin.recorded import DOWN, FIRST, FakeKube, a_health, objects

PLUGIN = (sys.executable, "-m", "kubectl_etcd", "status", "-n", "shop")


def _surroundings(folder, script, mode=0o700):
    """Return Popen's arguments for a machine on which `script` is kubectl."""
    (folder / "kubectl").write_text(f"#!{sys.executable}\n{script}\n")
    (folder / "kubectl").chmod(mode)
    variables = os.environ | {"PATH": str(folder), "TMPDIR": str(folder)}
    return {"cwd": Path(__file__).parents[3] / "plugin", "env": variables, "stderr": subprocess.PIPE, "text": True}


def test_a_kubectl_that_cannot_run_causes_no_traceback(tmp_path):
    done = subprocess.run(PLUGIN, check=False, **_surroundings(tmp_path, "", mode=0o600))
    assert done.stderr == "error: can't run kubectl: Permission denied\n"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGQUIT])
def test_a_signal_ends_the_proxy_and_removes_its_folder(number, tmp_path):
    script = "import os, sys, time; print(os.getpid(), file=sys.stderr, flush=True); time.sleep(60)"
    with subprocess.Popen(PLUGIN, **_surroundings(tmp_path, script)) as plugin:
        proxy = int(plugin.stderr.readline())
        plugin.send_signal(number)
        assert plugin.wait(30) == 128 + number
        assert plugin.stderr.read() == "Interrupted. Nothing was changed.\n"
    assert [each.name for each in tmp_path.iterdir()] == ["kubectl"]
    with pytest.raises(ProcessLookupError):
        os.kill(proxy, 0)


@pytest.mark.parametrize("hook", ["__set_name__", "__del__"])
def test_a_signal_ends_the_command_although_python_wraps_or_drops_its_exception(hook, tmp_path):
    program = f"""
import signal, time
from kubectl_etcd import __main__ as plugin

class Field:
    def {hook}(*_):
        signal.raise_signal(signal.SIGINT)

def command(*_, **__):
    del type("Settings", (), dict(field=Field())).field
    time.sleep(10)

plugin.app.main = command
plugin.main()
"""
    done = subprocess.run((sys.executable, "-c", program), check=False, **_surroundings(tmp_path, ""))
    assert (done.returncode, done.stderr) == (130, "Interrupted. Nothing was changed.\n")


def test_a_member_in_the_status_is_never_an_option_of_kubectl():
    assert "pod/--server=x" in etcdctl.command(FakeKube(), a_health(), "--server=x", local=False)


def test_etcdctl_uses_the_mode_of_the_pod_while_the_modes_change():
    found = objects()
    found["EtcdCluster"]["spec"]["tls"]["client"] = "Disabled"
    assert any("--cert=" in each for each in etcdctl.command(FakeKube(), a_health(found), FIRST, local=False))


def test_a_port_that_needs_no_certificate_gets_a_warning(capsys, monkeypatch):
    found = objects()
    found["EtcdCluster"]["spec"]["tls"]["client"] = "Disabled"
    monkeypatch.setattr(etcdctl.shutil, "which", str)
    monkeypatch.setattr(etcdctl, "forward", lambda *_: 1)
    etcdctl.command(FakeKube(), a_health(found, without_pods=(FIRST,)), FIRST, local=True)
    assert "all users of this machine" in capsys.readouterr().err


def test_a_terminal_without_unicode_gets_escapes(monkeypatch):
    terminal = io.TextIOWrapper(io.BytesIO(), encoding="ascii")
    terminal.isatty = lambda: True
    monkeypatch.setattr(sys, "stdout", terminal)
    assert etcdctl.run([sys.executable, "-c", r"import os; os.write(1, b'\xe2\x82\xac')"]) == 0
    assert terminal.buffer.getvalue() == rb"\u20ac"


def test_a_command_to_copy_quotes_the_context(capsys, monkeypatch):
    monkeypatch.setattr(why.healths, "read", lambda *_: a_health(operator=DOWN))
    kube = FakeKube()
    kube.kubectl = SimpleNamespace(given_namespace=None, flags=("--context=eu; west",))
    why.show(kube, "orders", None)
    assert " '--context=eu; west'\n" in capsys.readouterr().out


def test_variables_of_etcdctl_do_not_conflict_with_the_flags(monkeypatch):
    found = objects()
    found["EtcdCluster"]["spec"]["tls"]["client"] = "Disabled"
    monkeypatch.setattr(etcdctl.shutil, "which", str)
    monkeypatch.setattr(etcdctl, "forward", lambda *_: 1)
    monkeypatch.setenv("ETCDCTL_ENDPOINTS", "https://localhost:2379")
    etcdctl.command(FakeKube(), a_health(found, without_pods=(FIRST,)), FIRST, local=True)
    assert etcdctl.output(["sh", "-c", 'echo "${ETCDCTL_ENDPOINTS-unset}"']) == b"unset\n"
