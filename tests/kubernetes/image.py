"""image.py PROGRAM ARCHIVE: builds the image and the pause image without a registry, in the format of `docker save`.

It follows deploy/image/Dockerfile. The shell, the tools and the libraries of this machine take the place of the base image.
"""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

IMAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../deploy/image")
TOOLS = "sh cat cp date env id ls mkdir mv rm sed sleep sync tail tar touch".split()


def output(*command):
    return subprocess.check_output(command, text=True)


def add(source, target, mode=0o755):
    os.makedirs(os.path.dirname(f"root{target}"), exist_ok=True)
    shutil.copyfile(source, f"root{target}")
    os.chmod(f"root{target}", mode)


def fill_root(program):
    files = {program: "/app/raftmq"} | {shutil.which(tool): f"/bin/{tool}" for tool in TOOLS}
    files |= {path: path for path in re.findall(r"=> (\S+/libssl\.so\.3)$", output("ldconfig", "-p"), re.MULTILINE)}
    files |= {path: path for file in files for path in re.findall(r"(/\S+) \(0x", output("ldd", file))}
    files |= {f"{IMAGE}/{name}": f"/usr/local/bin/{name}" for name in ["docker-entrypoint.sh", "rabbitmq-server", "rabbitmqctl"]}
    for source, target in files.items():
        add(source, target)
    os.symlink("/app/raftmq", "root/usr/local/bin/raftmq")
    os.symlink("rabbitmqctl", "root/usr/local/bin/rabbitmq-diagnostics")
    for folder in ["etc/rabbitmq/conf.d", "var/lib/rabbitmq", "tmp"]:
        os.makedirs(f"root/{folder}")
        os.chmod(f"root/{folder}", 0o1777)
    for name in ["enabled_plugins", "conf.d/10-defaults.conf"]:
        add(f"{IMAGE}/{name}", f"/etc/rabbitmq/{name}", 0o644)
    with open("root/etc/passwd", "w") as file:
        file.write("root:x:0:0::/:/bin/sh\nrabbitmq:x:999:999::/var/lib/rabbitmq:/bin/sh\n")


def describe(name, tag, layer, config):
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    with open(f"{name}.json", "w") as file:
        layers = {"type": "layers", "diff_ids": [f"sha256:{layer}"]}
        json.dump({"architecture": architecture, "os": "linux", "config": config, "rootfs": layers}, file)
    return {"Config": f"{name}.json", "RepoTags": [f"raftmq.test/{name}:{tag}"], "Layers": ["layer.tar"]}


def build(program, archive):
    fill_root(program)
    output("tar", "--create", "--file", "layer.tar", "--owner=0", "--group=0", "--directory", "root", ".")
    with open("layer.tar", "rb") as file:
        layer = hashlib.file_digest(file, "sha256").hexdigest()
    with open(f"{IMAGE}/Dockerfile") as file:
        lines = dict(re.findall(r"^(ENV|ENTRYPOINT|CMD) (.*)", file.read(), re.MULTILINE))
    config = {"Env": ["PATH=/usr/local/bin:/bin", *lines["ENV"].split()]}
    config |= {"Entrypoint": json.loads(lines["ENTRYPOINT"]), "Cmd": json.loads(lines["CMD"])}
    version = re.search(r"\d+\.\d+\.\d+[-.\w]*", output(program, "--version"))[0]
    images = [describe("raftmq", version, layer, config), describe("pause", "1", layer, {"Cmd": ["/bin/sleep", "infinity"]})]
    with open("manifest.json", "w") as file:
        json.dump(images, file)
    output("tar", "--create", "--file", archive, "manifest.json", "raftmq.json", "pause.json", "layer.tar")


paths = [os.path.abspath(path) for path in sys.argv[1:]]
os.umask(0o022)
with tempfile.TemporaryDirectory() as work:
    os.chdir(work)
    build(*paths)
