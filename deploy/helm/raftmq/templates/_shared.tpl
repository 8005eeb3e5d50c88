{{- define "raftmq.name" -}}
{{- .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* Helm's usual full name. With an alias, .Chart.Name is the alias. */}}
{{- define "raftmq.fullname" -}}
{{- $name := include "raftmq.name" . }}
{{- $usual := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $usual }}
{{- end }}

{{/* Selects the pods of this cluster, and those of no other cell and no parent chart. */}}
{{- define "raftmq.labels" -}}
app.kubernetes.io/name: {{ include "raftmq.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The host name of a node. The argument is a list of the chart's context and the id. */}}
{{- define "raftmq.host" -}}
{{- $name := include "raftmq.fullname" (first .) }}
{{- printf "%s-%v.%s-headless" $name (last .) $name }}
{{- end }}

{{- define "raftmq.url" -}}
{{- printf "%s://%s:8080" (.Values.tls.enabled | ternary "https" "http") (include "raftmq.fullname" .) }}
{{- end }}

{{- define "raftmq.image" -}}
{{- $missing := "image.repository is missing; push the image to your registry, and set its name here" }}
{{- printf "%s:%s" (required $missing .Values.image.repository) (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{/* The name of the Secret with the password; empty if there is no password. */}}
{{- define "raftmq.passwordSecret" -}}
{{- if .Values.auth.existingPasswordSecret }}
  {{- tpl .Values.auth.existingPasswordSecret . }}
{{- else if .Values.auth.password }}
  {{- include "raftmq.fullname" . }}
{{- end }}
{{- end }}

{{- define "raftmq.password" -}}
{{- $key := empty .Values.auth.existingPasswordSecret | ternary "rabbitmq-password" .Values.auth.existingSecretPasswordKey -}}
secretKeyRef:
  name: {{ include "raftmq.passwordSecret" . | quote }}
  key: {{ quote $key }}
{{- end }}

{{/* The login of a joining node, of a backup, and of a command in a pod. With TLS, they use the node certificate. */}}
{{- define "raftmq.login" -}}
{{- if not .Values.tls.enabled -}}
- name: RAFTMQ_ALLOW_INSECURE
  value: "true"
{{- if include "raftmq.passwordSecret" . }}
- name: RAFTMQ_USER
  value: {{ quote .Values.auth.username }}
- name: RAFTMQ_PASSWORD
  valueFrom: {{- include "raftmq.password" . | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "raftmq.tlsSecret" -}}
{{- .Values.tls.secret | default (printf "%s-tls" (include "raftmq.fullname" .)) }}
{{- end }}

{{- define "raftmq.backupClaim" -}}
{{- .Values.backup.existingClaim | default (printf "%s-backup" (include "raftmq.fullname" .)) }}
{{- end }}

{{/* The name of the ServiceAccount; empty for the default account of the namespace. */}}
{{- define "raftmq.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (.Values.serviceAccount.create | ternary (include "raftmq.fullname" .) "") }}
{{- end }}

{{/* The job of Prometheus. The alerts need one job for each cluster, also if two namespaces have the same release. */}}
{{- define "raftmq.job" -}}
{{- printf "%s/%s" .Release.Namespace (include "raftmq.fullname" .) }}
{{- end }}

{{/* What the pods of the nodes and of the backups have in common. */}}
{{- define "raftmq.pod" -}}
# Otherwise Kubernetes sets variables that begin with RAFTMQ_ or RABBITMQ_, and the node warns about them.
enableServiceLinks: false
automountServiceAccountToken: {{ .Values.serviceAccount.automountServiceAccountToken | default false }}
{{- with include "raftmq.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- $security := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- /* Without OnRootMismatch, Kubernetes opens the data folder to the group at each start. */}}
{{- $_ := set $security "fsGroupChangePolicy" "OnRootMismatch" }}
{{- if .Values.podSecurityContext.enabled }}
  {{- $_ := merge $security (dict "runAsUser" 999 "runAsGroup" 999 "fsGroup" 999) }}
  {{- range $key, $value := omit .Values.podSecurityContext "enabled" }}
    {{- $_ := set $security $key $value }}
  {{- end }}
{{- end }}
securityContext: {{ toJson $security }}
{{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "raftmq.container" -}}
image: {{ include "raftmq.image" . }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: ["ALL"]
{{- end }}

{{/* The open ports for MQTT, as a list in YAML. "key" is the setting, and "value" the key in service.ports. */}}
{{- define "raftmq.mqttPorts" -}}
{{- $tls := .Values.tls.enabled }}
{{- if .Values.mqtt.enabled }}
- { key: mqttListen, {{ $tls | ternary "name: mqtts, port: 8883, value: mqttTls" "name: mqtt, port: 1883, value: mqtt" }} }
{{- end }}
{{- if .Values.mqtt.webSocket }}
- { key: webMqttListen, name: web-mqtt, {{ $tls | ternary "port: 15676, value: webMqttTls" "port: 15675, value: webMqtt" }} }
{{- end }}
{{- end }}

{{/* The settings that a running node gets only by a restart. The members and "join" matter only to a new node. */}}
{{- define "raftmq.settings" -}}
{{- $own := dict "dataFolder" "/var/lib/rabbitmq/raftmq" "clientListen" "[::]:8080" "peerListen" "[::]:7001" }}
{{- if .Values.tls.enabled }}
  {{- $_ := merge $own (dict "amqpListen" "[::]:5671" "tls" (dict "folder" "/tls")) }}
{{- else }}
  {{- $_ := merge $own (dict "amqpListen" "[::]:5672" "managementListen" "[::]:15672" "allowInsecure" true) }}
{{- end }}
{{- range include "raftmq.mqttPorts" . | fromYamlArray }}
  {{- $_ := set $own .key (print "[::]:" .port) }}
{{- end }}
{{- if .Values.tls.publicSecret }}
  {{- $_ := set $own.tls "publicFolder" "/tls-public" }}
{{- end }}
{{- if .Values.metrics.enabled }}
  {{- $_ := set $own "metricsListen" "[::]:15692" }}
{{- end }}
{{- if .Values.loadDefinition.existingSecret }}
  {{- $_ := set $own "definitions" (dict "path" "/definitions") }}
{{- end }}
{{- range $key, $networks := .Values.proxyProtocol }}
  {{- if $networks }}
    {{- $_ := merge $own (dict "proxyProtocol" (dict $key (join ", " $networks))) }}
  {{- end }}
{{- end }}
{{- $defaults := dict }}
{{- if not (or .Values.tls.enabled (include "raftmq.passwordSecret" .)) }}
  {{- /* If the definitions name no user, a container creates guest with its known password. */}}
  {{- $_ := set $defaults "security" (dict "guest" "off") }}
{{- end }}
{{- merge $own .Values.settings $defaults | toJson }}
{{- end }}
