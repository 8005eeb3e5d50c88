"""Checks the Helm chart, and runs nodes from its rendered files. Each pod has its own network, and a folder as its root."""
import json
import re
import shlex
import subprocess

import yaml

from isolated import ROOT, read, set_up, shell, succeeds, wait_for, write

CHART = f"{ROOT}/deploy/helm/raftmq --set image.repository=registry.example.com/raftmq"
VALUES = """
virtualHosts: [orders]
tls: {publicSecret: wildcard}
proxyProtocol: {amqpFrom: [10.9.0.5, "fd00::/64"], httpFrom: [10.9.0.5]}
settings: {limits: {maxBytes: 5000000000000}}
"""
REFUSED = {
    "replica=5": "'?replica'? .*not allowed",
    "replicas=0": "replicas",
    "join=yes": "join",
    "tls.publicFolder=/tls": "publicFolder",
    "virtualHosts={Orders}": "virtualHosts",
    "virtualHosts={cell-a}": "already has a Service",
    "proxyProtocol.amqpFrom={haproxy}": "amqpFrom",
    "storage.size=20GB": "size",
    "settings.tls.folder=/other": "settings.tls is set by the chart",
    "image.repository=": "image.repository is missing",
}


def render(release, options=""):
    documents = yaml.safe_load_all(shell(f"helm template {release} {CHART} {options}"))
    return {(each["kind"], each["metadata"]["name"]): each for each in documents if each}


def pod_of(objects, release):
    return objects["StatefulSet", release]["spec"]["template"]


def check_values():
    shell(f"helm lint --strict {CHART}; helm lint --strict {CHART} -f values.yaml")
    for value, error in REFUSED.items():
        output = shell(f"! helm template cell-a {CHART} --set {shlex.quote(value)} 2>&1")
        assert re.search(error, output), f"{value}: {output}"


def check_two_cells(first, second):
    assert not first.keys() & second.keys(), "two releases have an object with the same name"
    own, other = pod_of(first, "cell-a"), pod_of(second, "cell-b")
    [rule] = own["spec"]["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    selectors = [first["Service", name]["spec"]["selector"] for name in ["cell-a", "cell-a-clients", "orders"]]
    selectors += [first["PodDisruptionBudget", "cell-a"]["spec"]["selector"]["matchLabels"], rule["labelSelector"]["matchLabels"]]
    for selector in selectors:
        assert selector.items() <= own["metadata"]["labels"].items(), selector
        assert not selector.items() <= other["metadata"]["labels"].items(), f"{selector} selects the other cell"


def start_pod(objects, node):
    """Does the work of the kubelet: volumes, network, variables, user, and the entry point of the image."""
    pod = pod_of(objects, "cell-a")["spec"]
    [container] = pod["containers"]
    volumes = {volume["name"]: volume for volume in pod["volumes"]}
    mounts = "|".join(mount["mountPath"] for mount in container["volumeMounts"])

    def in_pod(text):
        return re.sub(rf'(?<![^"])({mounts})(?=[/"])', lambda path: f"{shell('pwd').strip()}/{node}{path[0]}", text)

    for mount in container["volumeMounts"]:
        folder, volume = f"{node}{mount['mountPath']}", volumes.get(mount["name"], {})
        shell(f"mkdir -p {folder}" + (f"; cp {volume['secret']['secretName']}/* {folder}" if "secret" in volume else ""))
        if "configMap" in volume:
            for name, text in objects["ConfigMap", volume["configMap"]["name"]]["data"].items():
                assert in_pod(text) != text and in_pod(text).count(f"/{node}/") == text.count('"/'), "a path is in no volume"
                write(f"{folder}/{name}", in_pod(text))
    shell(f"""ip netns add {node}; ip link add pod{node} master pods up type veth peer eth0 netns {node}
        ip -n {node} address add 10.0.0.{node}/24 dev eth0; ip -n {node} link set eth0 up; ip -n {node} link set lo up""")
    [ordinal] = container["env"]
    assert "pod-index" in ordinal["valueFrom"]["fieldRef"]["fieldPath"]
    command = ["ip", "netns", "exec", str(node), "unshare", f"--map-user={pod['securityContext']['runAsUser']}", "env"]
    command += ["RAFTMQ_CONTAINER=true", f"{ordinal['name']}={node}", "docker-entrypoint.sh", *map(in_pod, container["args"])]
    with open(f"{node}/log", "w") as log:
        return subprocess.Popen(command, stderr=log)


def wait_for_probe(objects, node, name):
    probe = pod_of(objects, "cell-a")["spec"]["containers"][0][name]["httpGet"]

    def passes():
        assert pods[node].poll() is None, read(f"{node}/log")
        return succeeds(f"curl --insecure --fail -m 5 {probe['scheme']}://10.0.0.{node}:{probe['port']}{probe['path']}")

    wait_for(f"the {name} of pod {node}", passes)


def inside(command):
    """Runs a command as docs/operations/kubernetes.md does."""
    return shell(f"ip netns exec 1 env RAFTMQ_CONTAINER=true raftmq {command} --url https://localhost:8080 --certificate 1/tls")


def check_cluster(three):
    pods.update({node: start_pod(three, node) for node in [1, 2, 3]})
    for node in pods:
        wait_for_probe(three, node, "readinessProbe")
        wait_for_probe(three, node, "livenessProbe")
    assert "5000000000000" in inside("cluster limits --json")
    for port in three["Service", "orders"]["spec"]["ports"]:
        shell(f"openssl s_client -verify_return_error -connect orders.mq.example.com:{port['port']}")


def check_growth(three):
    four = render("cell-a", "-f values.yaml --set replicas=4,join=true")
    assert pod_of(four, "cell-a") == pod_of(three, "cell-a"), "growth restarts the old pods"
    assert pod_of(render("cell-a", "-f values.yaml --set settings.limits.maxQueues=9"), "cell-a") != pod_of(three, "cell-a")
    pods[4] = start_pod(four, 4)
    wait_for_probe(four, 4, "livenessProbe")
    inside("cluster add 4 --client cell-a-4.cell-a:8080 --peer cell-a-4.cell-a:7001")
    wait_for_probe(four, 4, "readinessProbe")
    members = json.loads(inside("cluster status --json"))["members"]
    assert [member["suffrage"] for member in members] == ["voter"] * 4, members


# The Services lead to pod 2.
names = {"cell-a-clients": "10.0.0.2"} | {f"cell-a-{node}.cell-a": f"10.0.0.{node}" for node in [1, 2, 3, 4]}
set_up(names | {"orders.mq.example.com": "10.0.0.2"})
write("values.yaml", VALUES)
check_values()
cell = render("cell-a", "-f values.yaml")
check_two_cells(cell, render("cell-b", "--set virtualHosts={billing}"))
shell(f"""raftmq secure init {",".join(names)} --password-file password; mv secrets/cell-a-clients cell-a-tls
    install {ROOT}/deploy/image/docker-entrypoint.sh {ROOT}/deploy/image/rabbitmq-server bin
    mount -t tmpfs none /run; ip link add pods up type bridge; ip address add 10.0.0.99/24 dev pods""")
pods = {}
check_cluster(cell)
check_growth(cell)
print(f"helm: the chart refuses {len(REFUSED)} wrong values; three of its pods form a cluster, and a fourth joins")
