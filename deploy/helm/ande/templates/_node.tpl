{{/*
What validators and followers share. Besides `root`, `component` and `name`, the templates take `config`, the node's own
sections of node.toml, and for a validator `secret` and `keys`, the files of the Secret that the node may read, and
`isExposed` if a Service leads to it.
*/}}

{{/* node.toml. A value is written as JSON, which is also TOML; toToml would turn integers into floats. */}}
{{- define "ande.nodeToml" -}}
{{- $values := .root.Values }}
{{- $fixed := dict
  "rpc" (dict "listen" "0.0.0.0:8545" "ws_listen" "0.0.0.0:8546")
  "p2p" (dict "listen" "0.0.0.0:30303")
  "ops" (dict "listen" "0.0.0.0:9090")
  "l1" (dict "rpc_urls" $values.l1.rpcUrls "beacon_urls" $values.l1.beaconUrls) }}
{{- if $values.adminTokenSecret }}
  {{- $_ := set $fixed.ops "admin_token_file" "/run/secrets/admin/admin.token" }}
{{- end }}
{{- /* A cloud load balancer can give its clients addresses in the pods' network, so a node behind one trusts nobody. */}}
{{- $defaults := dict }}
{{- if and $values.haproxy.replicas (not .isExposed) }}
  {{- $_ := set $defaults "rpc" (dict "trusted_proxies" $values.podNetworks) }}
{{- end -}}
network = "{{ if $values.network.download }}/var/lib/ande/network{{ else }}/etc/ande-network{{ end }}/network.json"
data_dir = "/var/lib/ande/data"
{{- range $section, $keys := mergeOverwrite $defaults (deepCopy $values.config) (deepCopy .config) $fixed }}

[{{ $section }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{ end }}

{{- define "ande.nodeConfigMap" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .name }}
  labels: {{- include "ande.labels" . | nindent 4 }}
data:
  node.toml: {{ include "ande.nodeToml" . | quote }}
{{- end }}

{{- define "ande.nodePod" -}}
{{- $values := .root.Values -}}
{{ include "ande.pod" . }}
{{- with $values.network.download }}
initContainers:
  - name: download
    image: {{ quote $values.network.downloadImage }}
    command: [sh, -c, {{ $.root.Files.Get "files/download.sh" | replace "$" "$$" | quote }}, download]
    args:
      {{- range . }}
      - /var/lib/ande/network/{{ .name }}
      {{- /* Kubernetes expands $(NAME) in arguments, and reads $$ as $. */}}
      - {{ replace "$" "$$" .url | quote }}
      - {{ lower .sha256 | quote }}
      {{- end }}
    volumeMounts:
      - {name: data, mountPath: /var/lib/ande}
    {{- include "ande.container" $ | nindent 4 }}
{{- end }}
containers:
  - name: node
    image: {{ include "ande.image" .root }}
    command: [/usr/bin/ande-node]
    env:
      # A variable instead of an argument, so that `kubectl exec POD -- ande status` finds the file too.
      - {name: ANDE_CONFIG, value: /etc/ande/node.toml}
      - name: ANDE_NAME
        valueFrom: {fieldRef: {fieldPath: metadata.name}}
      {{- with $values.l1.secret }}
      - name: ANDE_L1__RPC_URLS
        valueFrom: {secretKeyRef: {name: {{ quote . }}, key: rpc_urls}}
      - name: ANDE_L1__BEACON_URLS
        valueFrom: {secretKeyRef: {name: {{ quote . }}, key: beacon_urls, optional: true}}
      {{- end }}
    ports:
      - {name: rpc, containerPort: 8545}
      - {name: ws, containerPort: 8546}
      - {name: p2p, containerPort: 30303}
      - {name: ops, containerPort: 9090}
    # A node does not respond while it imports or rebuilds its state. That may take up to a day.
    startupProbe:
      httpGet: {path: /healthz, port: ops}
      periodSeconds: 5
      timeoutSeconds: 5
      failureThreshold: 17280
    livenessProbe:
      httpGet: {path: /healthz, port: ops}
      periodSeconds: 10
      timeoutSeconds: 5
      failureThreshold: 30
    readinessProbe:
      httpGet: {path: /lbz, port: ops}
      periodSeconds: 3
      timeoutSeconds: 3
      failureThreshold: 2
    volumeMounts:
      - {name: data, mountPath: /var/lib/ande}
      - {name: config, mountPath: /etc/ande, readOnly: true}
      {{- if not $values.network.download }}
      - {name: network, mountPath: /etc/ande-network, readOnly: true}
      {{- end }}
      {{- if .secret }}
      # Secrets are group-readable, which the node accepts only under /run/secrets.
      - {name: keys, mountPath: /run/secrets/keys, readOnly: true}
      {{- end }}
      {{- if $values.adminTokenSecret }}
      - {name: admin, mountPath: /run/secrets/admin, readOnly: true}
      {{- end }}
    {{- include "ande.container" . | nindent 4 }}
volumes:
  - name: config
    configMap: {name: {{ .name }}}
  {{- with $values.network.configMap }}
  - name: network
    configMap: {name: {{ quote . }}}
  {{- end }}
  {{- with $values.network.claim }}
  - name: network
    persistentVolumeClaim: {claimName: {{ quote . }}, readOnly: true}
  {{- end }}
  {{- with $values.adminTokenSecret }}
  - name: admin
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- if .secret }}
  - name: data
    persistentVolumeClaim: {claimName: {{ .secret }}-data}
  - name: keys
    secret:
      secretName: {{ quote .secret }}
      defaultMode: 0440
      items:
        {{- range .keys }}
        - {key: {{ . }}, path: {{ . }}}
        {{- end }}
  {{- end }}
{{- end }}
