"""Checks the Helm chart, and runs nodes from its rendered files. Each pod has its own network, and a folder as its root."""
import json
import re
import shlex
import subprocess

import yaml

from isolated import ROOT, read, set_up, shell, succeeds, wait_for, write

IMAGE = "registry.example.com/raftmq"
CHART = f"{ROOT}/deploy/helm/raftmq --set image.repository={IMAGE}"
PLAIN = "tls.enabled=false,auth.password=secret"
VALUES = """
fullnameOverride: cell-a
virtualHosts: [orders]
tls: {publicSecret: wildcard}
mqtt: {enabled: true, webSocket: true}
proxyProtocol: {amqpFrom: [10.9.0.5, "fd00::/64"], httpFrom: [10.9.0.5], mqttFrom: [10.9.0.5]}
settings: {limits: {maxBytes: 5000000000000}}
"""
REFUSED = {
    "replica=5": "replica is not allowed",
    "vhost=a,service.port=1,pdb.create=false": "(?s)pdb is not.*vhost is not.*service.port is not.*parentValues",
    "metrics.serviceMonitor.interval=1s,parentValues={metrics.interval}": "metrics.serviceMonitor.interval is not",
    "rbac=false": "rbac is not allowed",
    "extraSecrets.a.b=c": "create these Secrets yourself",
    "image.tag=3.12.1-debian-11-r0": "still a tag",
    "replicaCount=0": "replicaCount",
    "join=yes": "join",
    "tls.publicFolder=/tls": "publicFolder",
    "virtualHosts={Orders}": "virtualHosts",
    "virtualHosts={cell-a-raftmq}": "already has a Service",
    "proxyProtocol.amqpFrom={haproxy}": "amqpFrom",
    "persistence.size=20GB": "size",
    "settings.tls.folder=/other": "settings.tls is set by the chart",
    "image.repository=": "image.repository is missing",
    "image.repository=bitnamilegacy/rabbitmq": "still RabbitMQ's image",
    "tls.enabled=false": "needs a first user",
    "tls.enabled=false,loadDefinition.existingSecret=d,join=true": "log in as auth.username",
    f"{PLAIN},tls.publicSecret=wildcard": "a secret for TLS is set",
    f"{PLAIN},settings.allowInsecure=false": "set by the chart",
    "auth.erlangCookie=c": "auth.erlangCookie .* certificate",
    "clustering.enabled=false": "clustering .* replicaCount",
    "extraPlugins=rabbitmq_shovel": "extraPlugins .* built in",
    "extraConfiguration=a": "extraConfiguration .* use settings",
    "memoryHighWatermark.enabled=true": "memoryHighWatermark .* resources.limits.memory",
    "persistence.enabled=false": "needs a volume",
    "loadDefinition.enabled=true": "contradicts",
    "loadDefinition.enabled=false,loadDefinition.existingSecret=d": "contradicts",
    "metrics.serviceMonitor.enabled=true": "needs the metrics port",
    "metrics.prometheusRule.enabled=true": "needs the metrics port",
    "podLabels.app\\.kubernetes\\.io/name=other": "selects its pods by",
    "affinity.nodeAfinity.a=b": "nodeAfinity",
    "nameOverride=Queue": "cannot name pods",
    f"fullnameOverride={'a' * 46},backup.schedule=@daily": "at most 45",
    "backup.keep=0": "keep",
    "backup.restore=a.backup": "set replicaCount to 1",
    "backup.restore=a.backup,replicaCount=1,join=true": "join to false",
    "backup.restore=../a;b,replicaCount=1": "restore",
}


def render(release, options="", chart=CHART):
    documents = [each for each in yaml.safe_load_all(shell(f"helm template {release} {chart} {options}")) if each]
    objects = {(each["kind"], each["metadata"]["name"]): each for each in documents}
    assert len(objects) == len(documents), "two objects have the same name"
    return objects


def pod_of(objects, release):
    return objects["StatefulSet", release]["spec"]["template"]


def check_values():
    shell(f"helm lint --strict {CHART}; helm lint --strict {CHART} -f values.yaml")
    assert render("a", "--set 'vhost=a,service.port=1,parentValues={vhost,service.port},pdb=null'") == render("a")
    for value, error in REFUSED.items():
        output = shell(f"! helm template cell-a {CHART} --set {shlex.quote(value)} 2>&1")
        assert re.search(error, output), f"{value}: {output}"


def check_known_keys():
    """The chart names its keys twice: in the schema, and for its own error messages."""
    chart = f"{ROOT}/deploy/helm/raftmq"
    known = re.search(r'(?s)define "raftmq.knownKeys" -}}(.*?){{', read(f"{chart}/templates/_checks.tpl"))[1]
    for prefix, keys in yaml.safe_load(known).items():
        section = json.loads(read(f"{chart}/values.schema.json"))
        for name in filter(None, prefix.split(".")):
            section = section["properties"][name]
        assert set(keys) == set(section["properties"]), f"{prefix}: {set(keys) ^ set(section['properties'])}"


def check_two_cells(first, second):
    assert not first.keys() & second.keys(), "two releases have an object with the same name"
    own, other = pod_of(first, "cell-a"), pod_of(second, "cell-b-raftmq")
    [rule] = own["spec"]["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    selectors = [first["Service", name]["spec"]["selector"] for name in ["cell-a", "cell-a-headless", "orders"]]
    selectors += [first["PodDisruptionBudget", "cell-a"]["spec"]["selector"]["matchLabels"], rule["labelSelector"]["matchLabels"]]
    [spread] = own["spec"]["topologySpreadConstraints"]
    assert (spread["topologyKey"], spread["whenUnsatisfiable"]) == ("topology.kubernetes.io/zone", "ScheduleAnyway")
    for selector in [*selectors, spread["labelSelector"]["matchLabels"]]:
        assert selector.items() <= own["metadata"]["labels"].items(), selector
        assert not selector.items() <= other["metadata"]["labels"].items(), f"{selector} selects the other cell"


def render_parent(values):
    """Renders the release `shop` of a chart that has one dependency for each key of the values."""
    dependencies = [{"name": "raftmq", "alias": alias, "version": "*", "condition": f"{alias}.enabled"} for alias in values]
    write("shop/Chart.yaml", json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": dependencies}))
    write("shop/values.yaml", json.dumps({alias: own | {"image": {"repository": IMAGE}} for alias, own in values.items()}))
    shell(f"mkdir -p shop/charts; cp -r {ROOT}/deploy/helm/raftmq shop/charts")
    return render("shop", chart="shop")


def settings_of(objects, name):
    return json.loads(objects["ConfigMap", name]["data"]["node.json"])


def password_of(objects, name):
    variables = {each["name"]: each for each in pod_of(objects, name)["spec"]["containers"][0]["env"]}
    return variables["RABBITMQ_DEFAULT_USER"]["value"], variables["RABBITMQ_DEFAULT_PASS"]["valueFrom"]["secretKeyRef"]


def check_dependencies():
    plain = {"tls": {"enabled": False}, "auth": {"username": "ada", "password": "secret"}, "backup": {"schedule": "@daily"}}
    plain |= {"metrics": {"enabled": True, "serviceMonitor": {"enabled": True}}, "service": {"ports": {"amqp": 5673}}}
    secure = {"auth": {"existingPasswordSecret": "own", "existingSecretPasswordKey": "key"}, "replicaCount": 1}
    secure |= {"loadDefinition": {"existingSecret": "definitions"}, "podAnnotations": {"a": "b"}, "priorityClassName": "high"}
    objects = render_parent({"rabbitmq": plain, "events": secure, "unused": {"enabled": False}})
    assert all(re.match("shop-(rabbitmq|events)", name) for _, name in objects), objects.keys()
    assert [name for kind, name in objects if kind in ["Secret", "NetworkPolicy", "ServiceMonitor"]] == ["shop-rabbitmq"] * 3

    assert password_of(objects, "shop-rabbitmq") == ("ada", {"name": "shop-rabbitmq", "key": "rabbitmq-password"})
    assert objects["Secret", "shop-rabbitmq"]["data"] == {"rabbitmq-password": "c2VjcmV0"}
    assert password_of(objects, "shop-events") == ("user", {"name": "own", "key": "key"})
    events = pod_of(objects, "shop-events")
    assert (events["metadata"]["annotations"]["a"], events["spec"]["priorityClassName"]) == ("b", "high")
    mounts = {each["name"]: each["mountPath"] for each in events["spec"]["containers"][0]["volumeMounts"]}
    assert settings_of(objects, "shop-events")["definitions"] == {"path": mounts["definitions"]}
    assert not settings_of(objects, "shop-events").keys() & {"metricsListen", "allowInsecure"}
    check_ports(objects, "shop-rabbitmq")
    check_selectors(objects, "shop-rabbitmq", events)


def check_ports(objects, name):
    listening = {key: int(value.split(":")[-1]) for key, value in settings_of(objects, name).items() if key.endswith("Listen")}
    ports = {each["port"]: each.get("targetPort", each["port"]) for each in objects["Service", name]["spec"]["ports"]}
    assert ports == {8080: listening["clientListen"], 5673: listening["amqpListen"], 15672: listening["managementListen"]}
    [scraped] = objects["ServiceMonitor", name]["spec"]["endpoints"]
    assert scraped["relabelings"] == [{"targetLabel": "job", "replacement": f"default/{name}"}]
    headless = objects["Service", f"{name}-headless"]["spec"]["ports"]
    assert {"name": scraped["port"], "port": listening["metricsListen"]} in headless
    rules = objects["NetworkPolicy", name]["spec"]["ingress"]
    is_restricted = {each["port"]: "from" in rule for rule in rules for each in rule["ports"]}
    assert is_restricted == {port: key == "peerListen" for key, port in listening.items()}


def check_selectors(objects, name, other):
    """The selectors match the nodes, and neither the pods of the backups nor those of the other dependency."""
    policy = objects["NetworkPolicy", name]["spec"]
    selectors = [policy["podSelector"]["matchLabels"], policy["ingress"][0]["from"][0]["podSelector"]["matchLabels"]]
    selectors += [objects["Service", name]["spec"]["selector"]]
    selectors += [objects["ServiceMonitor", name]["spec"]["selector"]["matchLabels"]]
    strangers = [other["metadata"], objects["CronJob", f"{name}-backup"]["spec"]["jobTemplate"]["spec"]["template"]["metadata"]]
    for selector in selectors:
        assert selector.items() <= pod_of(objects, name)["metadata"]["labels"].items(), selector
        for stranger in [*strangers, objects["PersistentVolumeClaim", f"{name}-backup"]["metadata"]]:
            assert not selector.items() <= stranger["labels"].items(), f"{selector} selects {stranger}"


def check_values_of_bitnami():
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []}}
    rules = {"enabled": True, "additionalLabels": {"release": "kps"}, "rules": [{"alert": "{{ .Release.Name }}", "expr": "up"}]}
    own = {"podLabels": {"team": "shop"}, "affinity": affinity, "podSecurityContext": {"fsGroup": 1001}}
    own |= {"serviceAccount": {"create": True, "annotations": {"a": "b"}}, "podAnnotations": {"prometheus.io/port": "1"}}
    own |= {"metrics": {"enabled": True, "serviceMonitor": {"enabled": True}, "prometheusRule": rules}}
    other = {"podSecurityContext": {"enabled": False}, "serviceAccount": {"name": "mine"}, "oneNodePerMachine": False}
    objects = render_parent({"own": own, "other": other})

    pod = pod_of(objects, "shop-own")
    assert pod["metadata"]["labels"]["team"] == "shop"
    assert pod["metadata"]["annotations"].items() >= {"prometheus.io/scrape": "true", "prometheus.io/port": "1"}.items()
    assert pod["spec"]["affinity"].keys() == {"nodeAffinity", "podAntiAffinity"}
    assert pod["spec"]["securityContext"].items() >= {"fsGroup": 1001, "runAsUser": 999, "runAsNonRoot": True}.items()
    assert objects["ServiceAccount", pod["spec"]["serviceAccountName"]]["metadata"]["annotations"] == {"a": "b"}
    rule = objects["PrometheusRule", "shop-own"]
    *ours, theirs = rule["spec"]["groups"]
    assert (rule["metadata"]["labels"]["release"], theirs["rules"]) == ("kps", [{"alert": "shop", "expr": "up"}])
    expressions = {each["alert"]: each["expr"] for group in ours for each in group["rules"]}
    assert "RaftMQNoNodeReady" in expressions and all('job="default/shop-own"' in each for each in expressions.values())

    pod = pod_of(objects, "shop-other")
    assert "prometheus.io/scrape" not in pod["metadata"]["annotations"] and "affinity" not in pod["spec"]
    assert not pod["spec"]["securityContext"].keys() & {"runAsUser", "fsGroup"}
    assert pod["spec"]["serviceAccountName"] == "mine" and ("ServiceAccount", "mine") not in objects


def check_names():
    for release, options, name in [("raftmq", "", "raftmq"), ("a", "--set nameOverride=mq", "a-mq")]:
        assert ("StatefulSet", name) in render(release, options)
    only_definitions = render("raftmq", "--set tls.enabled=false,loadDefinition.existingSecret=d")
    assert settings_of(only_definitions, "raftmq")["security"] == {"guest": "off"}
    everything = f"--set {PLAIN},backup.schedule=@daily"
    assert render("a", everything) == render("a", everything), "the chart generates something, which Argo CD would replace"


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
        wait_for_probe(three, node, "startupProbe")
        wait_for_probe(three, node, "readinessProbe")
        wait_for_probe(three, node, "livenessProbe")
    assert "5000000000000" in inside("cluster limits --json")
    for port in three["Service", "orders"]["spec"]["ports"]:
        shell(f"openssl s_client -verify_return_error -connect orders.mq.example.com:{port['port']}")


def check_growth(three):
    four = render("cell-a", "-f values.yaml --set replicaCount=4,join=true")
    assert pod_of(four, "cell-a") == pod_of(three, "cell-a"), "growth restarts the old pods"
    assert pod_of(render("cell-a", "-f values.yaml --set settings.limits.maxQueues=9"), "cell-a") != pod_of(three, "cell-a")
    pods[4] = start_pod(four, 4)
    wait_for_probe(four, 4, "livenessProbe")
    inside("cluster add 4 --client cell-a-4.cell-a-headless:8080 --peer cell-a-4.cell-a-headless:7001")
    wait_for_probe(four, 4, "readinessProbe")
    members = json.loads(inside("cluster status --json"))["members"]
    assert [member["suffrage"] for member in members] == ["voter"] * 4, members


# The Services lead to pod 2.
names = {"cell-a": "10.0.0.2"} | {f"cell-a-{node}.cell-a-headless": f"10.0.0.{node}" for node in [1, 2, 3, 4]}
set_up(names | {"orders.mq.example.com": "10.0.0.2"})
write("values.yaml", VALUES)
check_values()
check_known_keys()
check_names()
check_dependencies()
check_values_of_bitnami()
cell = render("cell-a", "-f values.yaml")
check_two_cells(cell, render("cell-b", "--set virtualHosts={billing}"))
shell(f"""raftmq secure init {",".join(names)} --password-file password; mv secrets/cell-a cell-a-tls
    install {ROOT}/deploy/image/docker-entrypoint.sh {ROOT}/deploy/image/rabbitmq-server bin
    mount -t tmpfs none /run; ip link add pods up type bridge; ip address add 10.0.0.99/24 dev pods""")
pods = {}
check_cluster(cell)
check_growth(cell)
print(f"helm: the chart refuses {len(REFUSED)} wrong values and works as a dependency; three pods start, and a fourth joins")
