"""For tests that scripts/client-tests runs in their own namespaces. All their processes end with the PID namespace."""
import os
import subprocess
import sys
import time

assert os.getpid() == 1, "this test changes the network; run it with scripts/client-tests"
ROOT = os.getcwd()
DEADLINE = time.monotonic() + 200


def shell(command):
    """Returns the output of a command that must succeed."""
    done = subprocess.run(["bash", "-ec", command], capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def wait_for(what, condition):
    while not condition():
        assert time.monotonic() < DEADLINE, f"the time is over while waiting for {what}"
        time.sleep(0.2)


def succeeds(command):
    return subprocess.run(["bash", "-c", command], capture_output=True).returncode == 0


def write(path, text):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "w") as file:
        file.write(text)


def read(path):
    with open(path) as file:
        return file.read()


def set_up(addresses):
    """Enters the folder of the test. Provides the command raftmq, the given host names, and a trusted wildcard certificate."""
    program, folder = os.path.abspath(sys.argv[1]), sys.argv[2]
    write(f"{folder}/bin/raftmq", f'#!/bin/sh\nexec "{program}" "$@"\n')
    os.chdir(folder)
    write("hosts", "".join(f"{address} {name}\n" for name, address in (addresses | {"localhost": "127.0.0.1"}).items()))
    shell("""chmod +x bin/raftmq; mount --bind hosts /etc/hosts; ip link set lo up; mkdir wildcard
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout wildcard/tls.key -out wildcard/tls.crt \
            -subj /CN=wildcard -addext 'subjectAltName=DNS:*.mq.example.com'""")
    for name in [name for name in os.environ if name.startswith("RAFTMQ_") or name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ["PATH"] = f"{folder}/bin:{os.environ['PATH']}"
    for name in ["SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS", "CURL_CA_BUNDLE"]:
        os.environ[name] = f"{folder}/wildcard/tls.crt"

    # Otherwise each .NET process reads all authorities of the system.
    os.environ["SSL_CERT_DIR"] = f"{folder}/no-authorities"
