"""Logs in with pika and curl over TLS: with a password, and with good and bad certificates."""
import json
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import time

import pika
from pika.credentials import ExternalCredentials

RAFTMQ = [os.path.abspath(sys.argv[1])]
AUTHORITY = "secrets/authority/ca.crt"


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, text=True, **options).stdout


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def curl(path, *options):
    """The status of the answer; 000 if there is none."""
    command = ["curl", "--silent", "--cacert", AUTHORITY, "--output", os.devnull, "--write-out", "%{http_code}"]
    return subprocess.run([*command, *options, URL + path], capture_output=True, text=True).stdout


def works_with_pika(credentials, folder):
    context = ssl.create_default_context(cafile=AUTHORITY)
    if folder:
        context.load_cert_chain(f"{folder}/tls.crt", f"{folder}/tls.key")
    try:
        connection = pika.BlockingConnection(pika.ConnectionParameters(
            "127.0.0.1", AMQP_PORT, credentials=credentials, ssl_options=pika.SSLOptions(context, "localhost")))
    except (pika.exceptions.AMQPConnectionError, ssl.SSLError):
        return False
    channel = connection.channel()
    channel.confirm_delivery()
    channel.queue_declare("tls", durable=True)
    channel.basic_publish("", "tls", b"hello")
    assert channel.basic_get("tls", auto_ack=True)[2] == b"hello"
    connection.close()
    return True


def create_certificates():
    run(*RAFTMQ, "secure", "client", "admin")
    run(*RAFTMQ, "secure", "init", "localhost", "--secrets", "foreign", "--password-file", "foreign/password")
    run(*RAFTMQ, "secure", "client", "admin", "--secrets", "foreign")
    os.mkdir("expired")
    os.link("secrets/clients/admin/tls.key", "expired/tls.key")
    run("openssl", "req", "-new", "-key", "expired/tls.key", "-subj", "/CN=admin", "-out", "request")
    run("openssl", "x509", "-req", "-in", "request", "-days", "0", "-out", "expired/tls.crt",
        "-CA", AUTHORITY, "-CAkey", "secrets/authority/ca.key")
    while subprocess.run(["openssl", "x509", "-in", "expired/tls.crt", "-checkend", "0"], capture_output=True).returncode == 0:
        time.sleep(0.1)


def check(password):
    deadline = time.monotonic() + 30
    while curl("/healthz/ready") != "200":
        assert time.monotonic() < deadline, "the node is not ready"
        time.sleep(0.1)
    for user, secret, is_valid in [("admin", password, True), ("admin", "wrong", False), ("guest", "guest", False)]:
        assert works_with_pika(pika.PlainCredentials(user, secret), None) == is_valid, user
        assert curl("/v1/queues", "--user", f"{user}:{secret}") == ("200" if is_valid else "401"), user
    for folder, status in [("secrets/clients/admin", "200"), ("expired", "000"), ("foreign/clients/admin", "000"), (None, "401")]:
        assert works_with_pika(ExternalCredentials(), folder) == (status == "200"), folder
        assert curl("/v1/queues", *(["--cert", f"{folder}/tls.crt", "--key", f"{folder}/tls.key"] if folder else [])) == status


HTTP_PORT, PEER_PORT, AMQP_PORT = free_port(), free_port(), free_port()
URL = f"https://127.0.0.1:{HTTP_PORT}"
with tempfile.TemporaryDirectory() as temporary:
    os.chdir(temporary)
    run(*RAFTMQ, "secure", "init", "localhost", "--password-file", "password")
    with open("password") as file:
        admin_password = file.read().strip()
    create_certificates()
    with open("node.json", "w") as file:
        member = {"node": 1, "client": f"127.0.0.1:{HTTP_PORT}", "peer": f"127.0.0.1:{PEER_PORT}"}
        amqp = {"amqpListen": f"127.0.0.1:{AMQP_PORT}", "security": {"amqpExternal": True}}
        json.dump({"nodeId": 1, "dataFolder": "data", "members": [member]} | amqp, file)
    serve = [*RAFTMQ, "serve", "--config", "node.json", "--tls-folder", "secrets/localhost"]
    node = subprocess.Popen(serve, stderr=subprocess.DEVNULL)
    try:
        check(admin_password)
    finally:
        node.kill()
        node.wait()
print("tls: pika and curl log in with a password and a certificate, and not with wrong ones")
