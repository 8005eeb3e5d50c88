"""The stages of scripts/kubernetes: runs the chart's pods, and follows the guides under load.

Each stage can run alone. All use the namespace `trial`, which stays, so that you can look at a failure.
"""
import base64
import contextlib
import json
import os
import re
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

import pika

from load import Load, connect
from stored_load import Cell, StoredLoad

CHART = os.path.abspath(f"{os.path.dirname(__file__)}/../../deploy/helm/raftmq")
DATA = "/var/lib/rabbitmq"
HOSTS = {"cell-a": "orders", "cell-b": "billing"}
IMAGE = "raftmq.test/raftmq"
NAME = "shop-rabbitmq"
PASSWORD = "s3cret $(HOME) 'x'"
PODS = "--selector app.kubernetes.io/name=rabbitmq,app.kubernetes.io/instance=shop"
SLEEP = '{"spec":{"template":{"spec":{"containers":[{"name":"backup","command":["sleep","3600"]}]}}}}'
ZONE = "topology.kubernetes.io/zone"

# Several pods share the few processors of one machine.
COMMON = {"image": {"repository": IMAGE}, "service": {"type": "NodePort"}, "resources": {"requests": {"cpu": "100m"}}}
VALUES = COMMON | {"enabled": True, "tls": {"enabled": False}, "auth": {"username": "shop", "password": PASSWORD}}
VALUES |= {"metrics": {"enabled": True}}


def shell(command, text=None):
    """Returns the output of a command that must succeed."""
    functions = 'kubectl() { command kubectl --namespace trial "$@"; }; export HELM_NAMESPACE=trial; '
    done = subprocess.run(["bash", "-ec", functions + command], capture_output=True, text=True, input=text or "", timeout=400)
    assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout


def get(what):
    return json.loads(shell(f"kubectl get {what} --output json"))


def wait_for(what, condition):
    deadline = time.monotonic() + 180
    while not (result := condition()):
        assert time.monotonic() < deadline, f"the time is over while waiting for {what}"
        time.sleep(1)
    return result


def write(path, value):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "w") as file:
        json.dump(value, file)


def make_parent(folder, values):
    """A chart with one dependency for each key of the values."""
    dependencies = [
        {"name": "raftmq", "alias": alias, "version": "*", "repository": f"file://{CHART}", "condition": f"{alias}.enabled"}
        for alias in values]
    write(f"{folder}/Chart.yaml", {"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": dependencies})
    write(f"{folder}/values.yaml", values)
    shell(f"helm dependency update --skip-refresh {folder}")


def helm_command(**values):
    options = " ".join(f"--set 'rabbitmq.{key.replace('_', '.')}={value}'" for key, value in values.items())
    return f"helm upgrade --install shop shop --reset-then-reuse-values {options}"


def upgrade(**values):
    shell(helm_command(**values))


def inside(command, pod=f"{NAME}-1"):
    return shell(f"kubectl exec {pod} --container raftmq -- raftmq {command}")


def ready_pods():
    pods = [pod for pod in get(f"pods {PODS}")["items"] if "deletionTimestamp" not in pod["metadata"]]
    return [pod for pod in pods if any(each["ready"] for each in pod["status"].get("containerStatuses", []))]


def wait_for_voters(count):
    """Waits until the pods are ready and are the voters of one cluster. Returns the status of the cluster."""
    shell(f"kubectl rollout status statefulset {NAME} --timeout 300s")
    pods = wait_for(f"{count} ready pods", lambda: len(pods := ready_pods()) == count and pods)
    assert not any(pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods), "a node has crashed"

    def status():
        reports = [json.loads(inside("cluster status --json", pod["metadata"]["name"])) for pod in [pods[0], pods[-1]]]
        assert reports[0]["cluster"] == reports[1]["cluster"], "there are two clusters"
        return [member["suffrage"] for member in reports[0]["members"]] == ["voter"] * count and reports[0]

    return wait_for(f"{count} voters", status)


def address(service, port, password, user="shop", **options):
    [node_port] = [each["nodePort"] for each in get(f"service {service}")["spec"]["ports"] if each["name"] == port]
    [host] = [each["address"] for each in get("nodes")["items"][0]["status"]["addresses"] if each["type"] == "InternalIP"]
    return pika.ConnectionParameters(host, node_port, credentials=pika.PlainCredentials(user, password), heartbeat=5, **options)


def address_of_shop():
    return address(NAME, "amqp", base64.b64decode(get(f"secret {NAME}")["data"]["rabbitmq-password"]).decode())


@contextlib.contextmanager
def under_load(parameters=None):
    load = Load(parameters or address_of_shop())
    time.sleep(2)
    yield load
    load.stop()
    print(f"  {load.check()}")


def add_nodes(*ids):
    upgrade(join="true", replicaCount=ids[-1], backup_restore="")
    for node in ids:
        host = f"{NAME}-{node}.{NAME}-headless"
        inside(f"cluster add {node} --client {host}:8080 --peer {host}:7001")
    wait_for_voters(ids[-1])


def stop_pods():
    shell(f"kubectl scale statefulset {NAME} --replicas 0; kubectl wait --for delete pod {PODS} --timeout 120s")


def install():
    """A parent chart with the alias rabbitmq and without TLS: three zones, and a login with the password of the Secret."""
    make_parent("two", {"orders": COMMON | {"backup": {"schedule": "@daily"}}, "billing": VALUES})
    shell("helm template two two | kubectl create --dry-run=server --warnings-as-errors --filename -")
    assert "TLS is on by default" in shell("! helm install other shop --set rabbitmq.tls.enabled=true 2>&1")
    zones = {node["metadata"]["name"]: node["metadata"]["labels"].get(ZONE) for node in get("nodes")["items"]}
    assert len({zones[pod["spec"]["nodeName"]] for pod in ready_pods()}) == 3
    with under_load():
        log = shell(f"kubectl logs {NAME}-1")
        assert "ignored" not in log and "not a setting" not in log, log


def metrics():
    """Prometheus reads port 15692 without credentials."""
    job = {"scrape_interval": "1s", "static_configs": [{"targets": ["127.0.0.1:15692"]}]}
    jobs = [job | {"job_name": path, "metrics_path": path} for path in ["/metrics", "/metrics/per-object", "/metrics/detailed"]]
    write("prometheus.yml", {"scrape_configs": jobs})

    def query(text):
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:9090/api/v1/query?query={text}") as response:
            return json.load(response)["data"]["result"]

    leader = json.loads(inside("cluster status --json"))["leader"]
    forward = f"kubectl --namespace trial port-forward {NAME}-{leader} 15692"
    prometheus = "prometheus --web.listen-address 127.0.0.1:9090 --config.file prometheus.yml --storage.tsdb.path series"
    with under_load(), contextlib.ExitStack() as programs:
        for command in [forward, prometheus]:
            process = subprocess.Popen(command.split(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            programs.callback(process.kill)
        wait_for("three targets", lambda: query("sum(up)==3"))
        wait_for("the messages of a queue", lambda: query("rabbitmq_queue_messages_ready{queue='kept'}>0"))
        assert query("raftmq_node_ready==1")
        try:
            raise AssertionError(urllib.request.urlopen("http://127.0.0.1:15692/v1/queues").read())
        except urllib.error.HTTPError as refused:
            assert refused.code == 404


def update():
    """A rolling update."""
    assert "stop all pods first" in shell(f"! {helm_command(tls_enabled='true', tls_secret='any')} 2>&1")
    before = {pod["metadata"]["uid"] for pod in ready_pods()}
    with under_load():
        upgrade(podAnnotations_trial=f"at-{time.time()}")
        wait_for_voters(3)
    assert not before & {pod["metadata"]["uid"] for pod in ready_pods()}


def pod():
    """The pod of the leader is deleted, first in order and then with a grace period of one second."""
    with under_load():
        for options in ["", "--grace-period 1"]:
            shell(f"kubectl delete pod {NAME}-{wait_for_voters(3)['leader']} {options}")
        wait_for_voters(3)


def volume():
    """The volume of the leader is deleted."""
    with under_load():
        before = wait_for_voters(3)
        name = f"{NAME}-{before['leader']}"
        old = get(f"pvc data-{name}")["metadata"]["uid"]
        shell(f"kubectl delete pvc data-{name} --wait=false; kubectl delete pod {name}")
        assert wait_for_voters(3)["cluster"] == before["cluster"]
        assert get(f"pvc data-{name}")["metadata"]["uid"] != old


def grow():
    """3 -> 5 -> 3 nodes. There are only three machines, so they are shared."""
    assert "set join to true" in shell(f"! {helm_command(join='false', replicaCount=5)} 2>&1")
    with under_load():
        add_nodes(4, 5)
        machines = [pod["spec"]["nodeName"] for pod in ready_pods()]
        assert sorted(map(machines.count, set(machines))) == [1, 2, 2], f"the zones are uneven: {machines}"
        inside("cluster remove 5")
        inside("cluster remove 4")
        upgrade(replicaCount=3)
        assert "the data of an earlier node" in shell(f"! {helm_command(replicaCount=5)} 2>&1")
        shell(f"kubectl delete pvc data-{NAME}-4 data-{NAME}-5")
        wait_for_voters(3)


def mistake():
    """A backup is restored by hand into volume 1, beside the old volumes. Only the old cluster may become ready."""
    upgrade(join="false")
    load = Load(address_of_shop())
    inside("backup /var/lib/rabbitmq/by-hand.backup")
    load.stop()
    stop_pods()
    template = get(f"statefulset {NAME}")["spec"]["template"]["spec"]
    [container] = template["containers"]
    script = "cd /var/lib/rabbitmq; rm -r raftmq; raftmq restore by-hand.backup --data raftmq"
    helper = {"name": "restore", "command": ["sh", "-ec", script], "volumeMounts": container["volumeMounts"][-1:]}
    write("pod.json", {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "by-hand"}, "spec": {
        "restartPolicy": "Never", "securityContext": template["securityContext"],
        "containers": [helper | {key: container[key] for key in ["image", "securityContext"]}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": f"data-{NAME}-1"}}]}})
    shell(f"""kubectl create --filename pod.json
        kubectl wait pod by-hand --for jsonpath={{.status.phase}}=Succeeded --timeout 90s
        kubectl delete pod by-hand; kubectl scale statefulset {NAME} --replicas 3""")
    wait_for("the old nodes", lambda: len(ready_pods()) >= 2)
    refusal = wait_for("the refusal", lambda: re.search(r"raftmq: .*", shell(f"kubectl logs {NAME}-1")))[0]
    assert "was restored as a new cluster" in refusal, refusal
    assert [pod["metadata"]["name"] for pod in ready_pods()] == [f"{NAME}-2", f"{NAME}-3"]
    print(f"  {refusal}\n  {load.check()}")
    shell(f"kubectl delete pvc data-{NAME}-1 --wait=false; kubectl delete pod {NAME}-1")
    wait_for_voters(3)


def back_up_now(name):
    job = shell(f"kubectl create job now-{time.time_ns()} --from cronjob/{name}-backup --output name").strip()
    return shell(f"kubectl wait {job} --for condition=Complete --timeout 120s >&2; kubectl logs {job}; kubectl delete {job} >&2")


def backup():
    """Scheduled backups, of which two stay, and the restore of the last one after all volumes were deleted."""
    old = wait_for_voters(3)["cluster"]
    load = Load(address_of_shop())
    shell(helm_command(backup_schedule="0 0 1 1 *", backup_keep=2) + " --wait --timeout 90s")
    upgrade(backup_schedule="* * * * *")
    wait_for("a scheduled backup", lambda: "lastSuccessfulTime" in get(f"cronjob {NAME}-backup")["status"])
    upgrade(backup_schedule="0 0 1 1 *")
    back_up_now(NAME)
    load.stop()
    log = back_up_now(NAME)
    files = re.findall(r"^-rw.* (\S+)$", log, re.MULTILINE)
    assert len(files) == 2 and "removed" in log, log

    shell(f"""kubectl create job files --from cronjob/{NAME}-backup --dry-run=client -o json |
            kubectl patch --local -f - -o json -p '{SLEEP}' | kubectl create -f -
        kubectl wait job/files --for jsonpath={{.status.ready}}=1 --timeout 2m
        kubectl exec job/files -- cat /backups/{files[-1]} > copy.backup
        kubectl delete job files
        raftmq restore copy.backup --data check""")

    restore = helm_command(backup_restore=files[-1], replicaCount=1, join="false")
    assert "still has the old cluster" in shell(f"! {restore} 2>&1")
    stop_pods()
    shell(f"kubectl delete pvc {PODS}")
    assert "rabbitmq.backup.restore" in shell(f"! {restore.replace('rabbitmq.', '')} 2>&1"), "the alias was forgotten"
    shell(restore)
    assert wait_for_voters(1)["cluster"] != old
    print("  " + shell(f"kubectl logs {NAME}-1 --container restore").strip())
    shell(f"{restore}; kubectl delete pod {NAME}-1")
    wait_for_voters(1)
    add_nodes(2, 3)
    logs = [back_up_now(NAME) for _ in range(2)]
    assert all(file in logs[-1] for file in files) and "removed" not in logs[-1], "the backups of the old cluster must stay"
    print(f"  {load.check()}")


def password():
    """A lost password is replaced by definitions."""
    inside("user set shop --new-password")
    with contextlib.suppress(pika.exceptions.ProbableAuthenticationError):
        connect(address_of_shop())
        raise AssertionError("the old password still works")
    write("reset.json", {"users": [{"name": "shop", "password": PASSWORD, "tags": "administrator"}]})
    shell("kubectl create secret generic reset --from-file reset.json")
    upgrade(loadDefinition_existingSecret="reset")
    wait_for("the new password", lambda: "imported" in shell(f"kubectl logs {NAME}-3 || true"))
    wait_for_voters(3)
    with under_load():
        upgrade(loadDefinition_existingSecret="")
        wait_for_voters(3)
        shell("kubectl delete secret reset")


@contextlib.contextmanager
def two_cells():
    """Two cells with TLS, on machines without zones. Each has one virtual host."""
    shell("helm uninstall shop --ignore-not-found --wait; kubectl delete jobs,pvc --all")
    zones = {node["metadata"]["name"]: node["metadata"]["labels"].get(ZONE) for node in get("nodes")["items"]}
    write("cell.yaml", COMMON | {"backup": {"schedule": "0 0 1 1 *"}, "mqtt": {"enabled": True}})
    shell(f"kubectl label nodes --all {ZONE}-")
    try:
        for cell, host in HOSTS.items():
            names = ",".join([cell, *(f"{cell}-{node}.{cell}-headless" for node in [1, 2, 3]), *HOSTS.values()])
            shell(f"""rm -rf secrets/{cell} {cell}.password
                raftmq secure init {names} --secrets secrets/{cell} --password-file {cell}.password
                kubectl create secret generic {cell}-tls --from-file=secrets/{cell}/{cell}
                helm install {cell} {CHART} -f cell.yaml --set 'fullnameOverride={cell},virtualHosts={{{host}}}'""")
        for cell in HOSTS:
            shell(f"kubectl rollout status statefulset {cell} --timeout 300s")
    finally:
        shell("; ".join(f"kubectl label node {node} {ZONE}={zone}" for node, zone in zones.items() if zone))

    for cell, host in HOSTS.items():
        inside(f"vhost create {host} --url https://{host}:8080 --certificate /tls", f"{cell}-1")
    yield
    assert not any(each["restartCount"] for pod in get("pods")["items"] for each in pod["status"].get("containerStatuses", []))
    shell("helm uninstall cell-a cell-b --wait; kubectl delete pvc --all; kubectl delete secret cell-a-tls cell-b-tls")


def address_in(cell, host, port="amqps"):
    tls = pika.SSLOptions(ssl.create_default_context(cafile=f"secrets/{cell}/authority/ca.crt"), host)
    return address(cell, port, shell(f"cat {cell}.password").strip(), "admin", virtual_host=host, ssl_options=tls)


def cells():
    """Two cells. One is updated and backed up, and the other must not notice."""
    with two_cells():
        with under_load(address_in("cell-b", "billing")) as other, under_load(address_in("cell-a", "orders")):
            shell("kubectl rollout restart statefulset cell-a; kubectl rollout status statefulset cell-a --timeout 300s")
            assert "bytes" in back_up_now("cell-a")
        assert other.reconnects == 0


def start_migrate():
    """Runs raftmq migrate --follow in a pod of cell-b. The file migrate.pid there has its process id."""
    pod = "kubectl exec --stdin cell-b-1 --container raftmq -- sh -c"
    options = "--vhost orders --follow --json"
    for side, cell in [("from", "cell-a"), ("to", "cell-b")]:
        shell(f"""{pod} 'cat > {DATA}/{cell}.password' < {cell}.password
            {pod} 'cat > {DATA}/{cell}.crt' < secrets/{cell}/authority/ca.crt""")
        options += f" --{side} https://admin@{cell}:8080 --{side}-password-file {cell}.password --{side}-ca {cell}.crt"
    script = f"cd {DATA}; echo $$ > migrate.pid; exec raftmq migrate {options}"
    command = ["kubectl", "--namespace", "trial", "exec", "cell-b-1", "--container", "raftmq", "--", "sh", "-c", script]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)


def move():
    """The virtual host orders moves to the other cell under load, while a pod of each cell is deleted."""
    with two_cells():
        source, target = (Cell(address_in(cell, "orders", "https"), address_in(cell, "orders", "mqtts")) for cell in HOSTS)
        before, stored = Load(address_in("cell-a", "orders")), StoredLoad(source)
        time.sleep(10)
        migrate = start_migrate()
        wait_for("the first moved messages", lambda: stored.has_arrived_in(target))
        shell("kubectl delete pod cell-a-2 cell-b-2")
        time.sleep(10)
        shell(f"""helm upgrade cell-a {CHART} --reuse-values --set-json 'virtualHosts=[]'
            helm upgrade cell-b {CHART} --reuse-values --set 'virtualHosts={{billing,orders}}'""")
        before.stop()
        stored.stop()
        after = Load(address_in("cell-b", "orders"))
        wait_for("an empty source", lambda: stored.has_left(source))
        time.sleep(10)
        shell(f"kubectl exec cell-b-1 --container raftmq -- sh -c 'kill -INT $(cat {DATA}/migrate.pid)'")
        report = json.loads(migrate.communicate(timeout=120)[0])
        assert migrate.returncode == 0 and report["sourceIsEmpty"], report
        after.stop()
        after.confirmed += before.confirmed
        after.received |= before.received
        print(f"  moved {report['moved']}, of which {report['maybeTwice']} may arrive twice\n  {after.check()}")
        print(f"  {stored.check(target, report['maybeTwice'])}")


def prepare(stage):
    """Creates the namespace and the parent's release, unless an earlier stage has left them."""
    shell("""kubectl get namespace trial || kubectl create namespace trial
        kubectl label namespace trial --overwrite pod-security.kubernetes.io/{enforce,warn}=restricted""")
    if stage not in [cells, move]:
        upgrade(replicaCount=3, oneNodePerMachine="false")
        wait_for_voters(3)


STAGES = {each.__name__: each for each in [install, metrics, update, pod, volume, grow, mistake, backup, password, cells, move]}
if not os.environ.get("IN_KUBERNETES_TRIAL"):
    sys.exit("use scripts/kubernetes; the trial would change the labels of your machines")
if unknown := set(sys.argv[1:]) - set(STAGES):
    sys.exit(f"there is no stage {', '.join(unknown)}; the stages are {', '.join(STAGES)}")
with tempfile.TemporaryDirectory() as work:
    os.chdir(work)
    sys.stdout.reconfigure(line_buffering=True)
    make_parent("shop", {"rabbitmq": VALUES})
    for name in sys.argv[1:] or STAGES:
        print(f"{name}: {STAGES[name].__doc__}")
        started = time.monotonic()
        try:
            prepare(STAGES[name])
            STAGES[name]()
        except BaseException:
            print(shell("""kubectl get pods,pvc --output wide; kubectl events | tail -n 20
                kubectl logs --selector app.kubernetes.io/instance --prefix --all-containers --ignore-errors --tail 9 || true"""))
            raise
        print(f"  passed in {time.monotonic() - started:.0f} s")
