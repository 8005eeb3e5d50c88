{{/* The rules that values.schema.json cannot express or explain. */}}
{{- define "raftmq.check" -}}
{{- include "raftmq.checkRabbitMqValues" . }}
{{- include "raftmq.checkNames" . }}
{{- include "raftmq.checkLogins" . }}
{{- include "raftmq.checkSettings" . }}
{{- include "raftmq.checkMembers" . }}
{{- end }}

{{/* The keys of the sections in which RabbitMQ's chart has more. The schema checks the keys of the other sections. */}}
{{- define "raftmq.knownKeys" -}}
"": [global, enabled, parentValues, nameOverride, fullnameOverride, image, replicaCount, join, auth, loadDefinition, virtualHosts,
  tls, metrics, backup, proxyProtocol, settings, service, persistence, resources, oneNodePerMachine, topologySpreadConstraints,
  affinity, serviceAccount, podSecurityContext, podLabels, podAnnotations, priorityClassName, nodeSelector, tolerations, env,
  volumes, volumeMounts, mqtt, stopWaitSeconds]
image.: [repository, tag, pullSecrets]
auth.: [username, password, existingPasswordSecret, existingSecretPasswordKey]
metrics.: [enabled, serviceMonitor, prometheusRule]
metrics.serviceMonitor.: [enabled, labels]
service.: [type, annotations, ports]
service.ports.: [amqp, amqpTls, manager, mqtt, mqttTls, webMqtt, webMqttTls]
persistence.: [enabled, size, storageClass]
{{- end }}

{{- define "raftmq.advice" -}}
clustering: replicaCount alone makes the cluster
extraPlugins: management, Prometheus, delayed and consistent-hash exchanges are built in, and there are no other plugins
  except MQTT (mqtt.enabled)
extraConfiguration: use settings, with the keys of docs/reference/configuration.md
memoryHighWatermark: use resources.limits.memory, from which a node derives its budgets
extraSecrets: create these Secrets yourself; if one is loadDefinition.existingSecret, the pods wait for it
extraEnvVars: use env
pdb: the chart always has a PodDisruptionBudget
auth.erlangCookie: the nodes trust each other by their certificate (tls.secret), or without TLS by a NetworkPolicy
image.registry: write the whole name into image.repository
persistence.existingClaim: each pod gets its own claim, and RaftMQ cannot read RabbitMQ's volume
{{- end }}

{{/* Names all such values at once, because a parent chart often sets several. */}}
{{- define "raftmq.checkRabbitMqValues" -}}
{{- $problems := list }}
{{- range $prefix, $known := include "raftmq.knownKeys" . | fromYaml }}
  {{- $section := $.Values }}
  {{- range splitList "." $prefix | compact }}
    {{- $section = get $section . | default dict }}
  {{- end }}
  {{- range $key, $value := $section }}
    {{- $path := print $prefix $key }}
    {{- if not (or (has $key $known) (has $path $.Values.parentValues) (has $value (list nil "" dict list))) }}
      {{- $advice := get (include "raftmq.advice" $ | fromYaml) $path | default "the chart has no such value" }}
      {{- $problems = append $problems (printf "%s is not allowed: %s" $path $advice) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $problems }}
  {{- $advice := "Remove these values, or set them to null. If templates of the parent read one, list it in parentValues." }}
  {{- $problems = append $problems $advice }}
{{- end }}
{{- if regexMatch "(^|/)bitnami[a-z]*/rabbitmq$" .Values.image.repository }}
  {{- $advice := "set it and image.tag to RaftMQ's image; if clients use port 5672, also set tls.enabled to false" }}
  {{- $problems = append $problems (printf "image.repository is still RabbitMQ's image; %s" $advice) }}
{{- else if contains "-debian-" (.Values.image.tag | default "") }}
  {{- $problems = append $problems "image.tag is still a tag of RabbitMQ's image; set it to \"\", the version of this chart" }}
{{- end }}
{{- if not (dig "enabled" true .Values.persistence) }}
  {{- $problems = append $problems "persistence.enabled is false, but a node needs a volume; use persistence.size" }}
{{- end }}
{{- with .Values.loadDefinition }}
  {{- if and (hasKey . "enabled") (eq .enabled (empty .existingSecret)) }}
    {{- $advice := "to import definitions, set both; otherwise set enabled to false and existingSecret to \"\"" }}
    {{- $problems = append $problems (printf "loadDefinition.enabled contradicts loadDefinition.existingSecret; %s" $advice) }}
  {{- end }}
{{- end }}
{{- if $problems }}
  {{- fail (join "\n" $problems) }}
{{- end }}
{{- end }}

{{- define "raftmq.checkNames" -}}
{{- $name := include "raftmq.fullname" . }}
{{- /* Kubernetes adds 11 characters to the name of a StatefulSet or a CronJob, and allows 63. */}}
{{- $max := empty .Values.backup.schedule | ternary 52 45 }}
{{- if or (gt (len $name) $max) (not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name)) }}
  {{- $rule := printf "at most %d small letters, digits and hyphens, beginning with a letter" $max }}
  {{- fail (printf "%q cannot name pods; set fullnameOverride to %s" $name $rule) }}
{{- end }}
{{- range .Values.virtualHosts }}
  {{- if has . (list $name (printf "%s-headless" $name)) }}
    {{- fail (printf "virtualHosts: the release already has a Service %q; choose another name for one of them" .) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "raftmq.checkLogins" -}}
{{- /* Such a parent expects port 5672, and Helm hides our notes. The account exists unless Helm renders without Kubernetes. */}}
{{- if and .Values.tls.enabled (not .Values.tls.secret) (eq .Chart.Name "rabbitmq") }}
  {{- $secret := include "raftmq.tlsSecret" . }}
  {{- $namespace := .Release.Namespace }}
  {{- if and (not (lookup "v1" "Secret" $namespace $secret)) (lookup "v1" "ServiceAccount" $namespace "default") }}
    {{- $advice := "if clients use port 5672, set tls.enabled to false; otherwise create the Secret, or name it in tls.secret" }}
    {{- fail (printf "TLS is on by default, but the Secret %s is missing; %s" $secret $advice) }}
  {{- end }}
{{- end }}
{{- if not .Values.tls.enabled }}
  {{- if or .Values.tls.secret .Values.tls.publicSecret }}
    {{- fail "tls.enabled is false, but a secret for TLS is set; set tls.enabled to true, or remove the secret" }}
  {{- end }}
  {{- if not (include "raftmq.passwordSecret" .) }}
    {{- $advice := "set auth.password or auth.existingPasswordSecret" }}
    {{- if not .Values.loadDefinition.existingSecret }}
      {{- fail (printf "without TLS, the cluster needs a first user; %s, or loadDefinition.existingSecret" $advice) }}
    {{- else if or .Values.join .Values.backup.schedule }}
      {{- fail (printf "without TLS, join and backup.schedule log in as auth.username, an administrator; %s" $advice) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "raftmq.checkSettings" -}}
{{- range $key, $advice := dict
  "nodeId" "each pod has its own" "members" "use the value replicaCount" "join" "use the value join" "tls" "use the value tls"
  "proxyProtocol" "use the value proxyProtocol" "dataFolder" "remove it" "clientListen" "remove it" "peerListen" "remove it"
  "amqpListen" "remove it" "metricsListen" "use the value metrics.enabled"
  "mqttListen" "use the value mqtt.enabled" "webMqttListen" "use the value mqtt.webSocket" }}
  {{- if hasKey $.Values.settings $key }}
    {{- fail (printf "settings.%s is set by the chart; %s" $key $advice) }}
  {{- end }}
{{- end }}
{{- if and (not .Values.tls.enabled) (pick .Values.settings "managementListen" "allowInsecure") }}
  {{- fail "without TLS, settings.managementListen and settings.allowInsecure are set by the chart; remove them" }}
{{- end }}
{{- if and .Values.loadDefinition.existingSecret (dig "definitions" "path" "" .Values.settings) }}
  {{- fail "settings.definitions.path is set by the chart; remove it, or remove loadDefinition.existingSecret" }}
{{- end }}
{{- if and .Values.metrics.serviceMonitor.enabled (not .Values.metrics.enabled) }}
  {{- fail "metrics.serviceMonitor.enabled needs the metrics port; set metrics.enabled to true" }}
{{- end }}
{{- if and .Values.metrics.prometheusRule.enabled (not .Values.metrics.enabled) }}
  {{- fail "metrics.prometheusRule.enabled needs the metrics port; set metrics.enabled to true" }}
{{- end }}
{{- range $key, $_ := include "raftmq.labels" . | fromYaml }}
  {{- if hasKey ($.Values.podLabels | default dict) $key }}
    {{- fail (printf "podLabels: the chart selects its pods by %s; remove that label" $key) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* `helm template` and Argo CD have no lookup, so there only the first rule applies. */}}
{{- define "raftmq.checkMembers" -}}
{{- $name := include "raftmq.fullname" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if .Values.backup.restore }}
  {{- if or .Values.join (ne (int .Values.replicaCount) 1) }}
    {{- fail "backup.restore creates a cluster of one node; set replicaCount to 1 and join to false, or remove it" }}
  {{- end }}
  {{- /* If the restore has begun, volume 1 is the new one. */}}
  {{- $hasBegun := contains "\"name\":\"restore\"" (dig "spec" "template" "spec" "initContainers" list $running | toJson) }}
  {{- range $id := untilStep ($hasBegun | ternary 2 1) 10 1 }}
    {{- $claim := printf "data-%s-%d" $name $id }}
    {{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
      {{- $why := printf "the volume %s still has the old cluster" $claim }}
      {{- $guide := "docs/operations/backup.md#restore-on-kubernetes" }}
      {{- fail (printf "backup.restore: %s; delete all data volumes first (%s)" $why $guide) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $pods := dig "spec" "replicas" 0 $running | int }}
{{- if and $running (eq $pods 0) (not .Values.backup.restore) }}
  {{- $claims := list }}
  {{- range $id := untilStep 1 10 1 }}
    {{- $claims = append $claims (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name $id)) }}
  {{- end }}
  {{- if not (compact $claims) }}
    {{- $restore := printf "to restore, set backup.restore (in a parent chart, %s.backup.restore)" .Chart.Name }}
    {{- fail (printf "all data volumes are gone; %s; to begin empty, run kubectl delete statefulset %s" $restore $name) }}
  {{- end }}
{{- else if gt $pods 0 }}
  {{- if ne .Values.tls.enabled (toJson $running.spec.template.spec.containers | contains "\"name\":\"amqps\"") }}
    {{- $stop := printf "kubectl scale statefulset %s --replicas 0" $name }}
    {{- fail (printf "tls.enabled: nodes with and without TLS cannot talk to each other; stop all pods first: %s" $stop) }}
  {{- end }}
  {{- range $id := untilStep (add1 $pods | int) (add1 .Values.replicaCount | int) 1 }}
    {{- if not $.Values.join }}
      {{- fail "replicaCount: new pods must join the running cluster; set join to true, and then run `raftmq cluster add`" }}
    {{- end }}
    {{- $claim := printf "data-%s-%d" $name $id }}
    {{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
      {{- $advice := printf "delete it, or if that node is still a member, start it with kubectl scale statefulset %s" $name }}
      {{- fail (printf "replicaCount: the volume %s has the data of an earlier node; %s" $claim $advice) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
