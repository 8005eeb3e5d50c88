#!/usr/bin/env bash
# The Kubernetes of scripts/kubernetes. It runs in its folder, in new network, mount and cgroup namespaces.
# Each of the three steps at the end starts the next one in more namespaces.
set -euo pipefail
: "${IN_KUBERNETES_TRIAL:?use scripts/kubernetes}"
machines=(1 2 3)
gateway=10.244.0.1
images=$2
export KUBECONFIG=$PWD/kubeconfig

# start NAME COMMAND...: runs a program in the background, with its own log.
start() { "${@:2}" >"$1.log" 2>&1 & }

retry() { for _ in {1..180}; do "$@" >/dev/null 2>&1 && return; sleep 1; done; "$@"; }

# Mounts the controllers that the machine has, so that their root is the root of this cgroup namespace.
mount_cgroups() {
    local controllers name
    umount --recursive --lazy /sys
    mount -t sysfs -o ro sysfs /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for controllers in $(cut -d : -f 2 /proc/self/cgroup); do
        mkdir "/sys/fs/cgroup/${controllers#name=}"
        mount -t cgroup -o "${controllers/#name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
        for name in ${controllers//,/ }; do
            [ -e "/sys/fs/cgroup/${name#name=}" ] || ln -s "$controllers" "/sys/fs/cgroup/$name"
        done
    done
}

hierarchies() { find /sys/fs/cgroup -mindepth 1 -maxdepth 1 -type d; }

make_cgroup() {
    local hierarchy file
    for hierarchy in $(hierarchies); do
        mkdir "$hierarchy/$1"
    done
    for file in cpuset.cpus cpuset.mems; do
        cat "/sys/fs/cgroup/cpuset/$1/../$file" >"/sys/fs/cgroup/cpuset/$1/$file"
    done
}

clean_up() {
    # All processes of a PID namespace end with its first one.
    kill -KILL "$first" 2>/dev/null || true
    for hierarchy in $(hierarchies); do
        retry find "$hierarchy/$cgroup" -depth -type d -delete
    done
    rm -rf --one-file-system volumes machine-*/lib ready
}

supervise() {
    [ "$(ip -oneline link | grep -c UP)" = 0 ] || { echo "run this with scripts/kubernetes" >&2; exit 2; }
    echo $$ >pid
    mount_cgroups
    export cgroup=raftmq-kubernetes-$$
    make_cgroup "$cgroup"
    unshare --pid --ipc --uts --mount-proc --fork --kill-child "$0" cluster "$images" &
    first=$!
    trap clean_up EXIT
    wait
}

set_up_network() {
    ip link set lo up
    ip link add pods address 02:00:00:00:00:01 up type bridge
    ip address add $gateway/16 dev pods
    ip route add default dev pods
    echo 1 >/proc/sys/net/ipv4/ip_forward
    echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
}

# Only /proc/sys/net belongs to the namespace. The kubelet insists on six other settings, so it gets files in their place.
protect_kernel_settings() {
    local setting
    mount --bind /proc/sys/net /proc/sys/net
    mount --rbind /proc/sys /proc/sys
    mount -o remount,bind,ro /proc/sys
    for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops} kernel/keys/root_max{keys,bytes}; do
        cat "/proc/sys/$setting" >"/run/${setting//\//-}"
        mount --bind "/run/${setting//\//-}" "/proc/sys/$setting"
    done
}

start_control_plane() {
    local token
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >/run/tokens
    openssl genrsa -out /run/accounts.key 2048
    kubectl config set-cluster local --server https://$gateway:6443 --certificate-authority "$PWD/certificates/apiserver.crt"
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context local --cluster local --user admin
    kubectl config use-context local
    start etcd etcd --data-dir /run/etcd
    start apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certificates --advertise-address $gateway \
        --token-auth-file /run/tokens --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP \
        --service-account-issuer local --service-account-key-file /run/accounts.key \
        --service-account-signing-key-file /run/accounts.key --allow-privileged
    retry kubectl get --raw /readyz
    start controllers kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
        --flex-volume-plugin-dir /run/plugins --pvclaimbinder-sync-period 2s
    start scheduler kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
}

start_addons() {
    start proxy kube-proxy --kubeconfig kubeconfig --hostname-override machine-1 --masquerade-all --oom-score-adj 0 \
        --conntrack-max-per-core 0
    touch hosts
    start dns dnsmasq --keep-in-foreground --conf-file=/dev/null --user=root --pid-file= --log-facility=- --no-resolv --no-hosts \
        --addn-hosts="$PWD/hosts" --local=/#/ --bind-interfaces --listen-address=$gateway
    local dnsmasq=$!
    start api-proxy kubectl proxy
    start addons /usr/bin/python3 "$(dirname "$0")/addons.py" $dnsmasq
    kubectl apply -f - <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } }
provisioner: raftmq.test/folders
volumeBindingMode: WaitForFirstConsumer
YAML
}

cluster() {
    mount -t tmpfs tmpfs /run
    set_up_network
    protect_kernel_settings
    start_control_plane
    for number in "${machines[@]}"; do
        mkdir -p "machine-$number"/{lib,log,cni}
        make_cgroup "$cgroup/$number"
        ip address add "10.244.0.1$number/16" dev pods
        (
            for hierarchy in $(hierarchies); do
                echo $BASHPID >"$hierarchy/$cgroup/$number/cgroup.procs"
            done
            exec unshare --mount --cgroup --uts "$0" machine "$images" "$number"
        ) &
    done
    for number in "${machines[@]}"; do
        retry kubectl wait --timeout 0 --for condition=Ready "node/machine-$number"
    done
    start_addons
    retry kubectl get serviceaccount default
    touch ready
    wait
}

# The machines share one network. Each has its own folders, cgroups, containerd and kubelet.
machine() {
    local number=$1 address=10.244.0.1$1
    cd "machine-$number"
    hostname "machine-$number"
    mount_cgroups
    mount -t tmpfs tmpfs /run
    mount --bind lib /var/lib
    mount --bind log /var/log
    mount --make-rshared /
    cat >cni/pods.conflist <<JSON
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "pods", "hairpinMode": true, "ipam": {
  "type": "host-local", "routes": [{ "dst": "0.0.0.0/0", "gw": "$gateway" }],
  "subnet": "10.244.0.0/16", "rangeStart": "10.244.$number.1", "rangeEnd": "10.244.$number.254", "gateway": "$gateway" } }] }
JSON
    cat >containerd.toml <<TOML
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "raftmq.test/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
TOML
    cat >kubelet.yaml <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $address
healthzPort: 0
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$gateway]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
volumePluginDir: /run/plugins
# No image can be pulled again, and a full disk of this machine is not part of the trial.
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 100Mi }
YAML
    start containerd containerd --config containerd.toml
    retry ctr --namespace k8s.io images import "$images"
    exec kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "$address" --housekeeping-interval 60s \
        --node-labels "topology.kubernetes.io/zone=zone-$number" >kubelet.log 2>&1
}

case $1 in
    supervise) supervise ;;
    cluster) cluster ;;
    machine) machine "$3" ;;
esac
