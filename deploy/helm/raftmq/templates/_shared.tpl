{{/* Selects the pods of this release, and of no other cell. */}}
{{- define "raftmq.labels" -}}
app.kubernetes.io/name: raftmq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The settings that a running node gets only by a restart. The members and "join" matter only to a new node. */}}
{{- define "raftmq.settings" -}}
{{- $own := dict
  "dataFolder" "/var/lib/rabbitmq/raftmq"
  "clientListen" "[::]:8080"
  "peerListen" "[::]:7001"
  "amqpListen" "[::]:5671"
  "tls" (dict "folder" "/tls") }}
{{- if .Values.tls.publicSecret }}
  {{- $_ := set $own.tls "publicFolder" "/tls-public" }}
{{- end }}
{{- range $key, $networks := .Values.proxyProtocol }}
  {{- if $networks }}
    {{- $_ := merge $own (dict "proxyProtocol" (dict $key (join ", " $networks))) }}
  {{- end }}
{{- end }}
{{- merge $own .Values.settings | toJson }}
{{- end }}

{{/* The rules that values.schema.json cannot express or explain. */}}
{{- define "raftmq.check" -}}
{{- $name := .Release.Name }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (printf "release %q cannot name pods; begin with a letter, and use no dot and at most 52 characters" $name) }}
{{- end }}
{{- range $key, $advice := dict
  "nodeId" "each pod has its own" "members" "use the value replicas" "join" "use the value join" "tls" "use the value tls"
  "proxyProtocol" "use the value proxyProtocol" "dataFolder" "remove it" "clientListen" "remove it" "peerListen" "remove it"
  "amqpListen" "remove it" }}
  {{- if hasKey $.Values.settings $key }}
    {{- fail (printf "settings.%s is set by the chart; %s" $key $advice) }}
  {{- end }}
{{- end }}
{{- range .Values.virtualHosts }}
  {{- if has . (list $name (printf "%s-clients" $name)) }}
    {{- fail (printf "virtualHosts: the release already has a Service %q; choose another name for one of them" .) }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if and (gt (int $.Values.replicas) (int .spec.replicas)) (gt (int .spec.replicas) 0) (not $.Values.join) }}
    {{- fail "replicas: new pods must join the running cluster; set join to true, and then run `raftmq cluster add`" }}
  {{- end }}
{{- end }}
{{- end }}
