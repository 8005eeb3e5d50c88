"""What a real cluster gets from add-ons: the names of Services and pods for dnsmasq, and a folder for each volume claim."""
import json
import os
import shutil
import signal
import sys
import time
import urllib.request

API = "http://127.0.0.1:8001"
DNSMASQ = int(sys.argv[1])


def call(method, path, body=None):
    request = urllib.request.Request(API + path, body and json.dumps(body).encode(), {"Content-Type": "application/json"})
    request.method = method
    with urllib.request.urlopen(request, timeout=10) as response:
        return json.load(response)


def items(path):
    return call("GET", path)["items"]


def host_lines():
    headless = set()
    for service in items("/api/v1/services"):
        name = "{name}.{namespace}.svc.cluster.local".format(**service["metadata"])
        if service["spec"].get("clusterIP", "None") == "None":
            headless.add(name)
        else:
            yield f"{service['spec']['clusterIP']} {name}\n"
    for part in items("/apis/discovery.k8s.io/v1/endpointslices"):
        name = f"{part['metadata']['labels']['kubernetes.io/service-name']}.{part['metadata']['namespace']}.svc.cluster.local"
        for pod in part["endpoints"] or []:
            if name in headless and pod["conditions"]["ready"]:
                yield f"{pod['addresses'][0]} {name} {pod.get('hostname', 'pod')}.{name}\n"


def provide_volumes():
    volumes = {volume["metadata"]["name"]: volume for volume in items("/api/v1/persistentvolumes")}
    for name, volume in volumes.items():
        if volume["status"]["phase"] == "Released":
            call("DELETE", f"/api/v1/persistentvolumes/{name}")
            shutil.rmtree(volume["spec"]["local"]["path"], ignore_errors=True)
    for claim in items("/api/v1/persistentvolumeclaims"):
        name = f"volume-{claim['metadata']['uid']}"
        machine = claim["metadata"].get("annotations", {}).get("volume.kubernetes.io/selected-node")
        if machine and name not in volumes:
            os.makedirs(f"volumes/{name}", exist_ok=True)
            rule = {"key": "kubernetes.io/hostname", "operator": "In", "values": [machine]}
            call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                "storageClassName": "local", "accessModes": claim["spec"]["accessModes"],
                "capacity": claim["spec"]["resources"]["requests"], "local": {"path": os.path.abspath(f"volumes/{name}")},
                "claimRef": {key: claim["metadata"][key] for key in ["namespace", "name", "uid"]},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [rule]}]}}}})


written = None
while True:
    time.sleep(1)
    try:
        provide_volumes()
        if (lines := sorted(host_lines())) != written:
            with open("hosts", "w") as file:
                file.writelines(written := lines)
            os.kill(DNSMASQ, signal.SIGHUP)
    except OSError as error:
        print(error, flush=True)
