{{- /* These policies limit incoming connections only. Kubernetes always admits the kubelet's probes. */}}
{{- $public := dict "validator" (list "rpc" "ws" "p2p") "follower" (list "rpc" "ws") "haproxy" (list "http" "https") }}
{{- range $component, $ports := $public }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-{{ $component }}
  labels: {{- include "ande.releaseLabels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ande.releaseLabels" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range $ports }}
        - port: {{ . }}
        {{- end }}
    {{- /* An empty `from` would admit everybody. */}}
    {{- with $.Values.opsClients }}
    - ports:
        - port: {{ eq $component "haproxy" | ternary "stats" "ops" }}
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- range .Values.validators }}
{{- if .signer }}
{{- $signer := dict "root" $ "component" "signer" "name" (printf "%s-signer-%s" $.Release.Name .name) }}
{{- $node := dict "root" $ "component" "validator" "name" (printf "%s-validator-%s" $.Release.Name .name) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $signer.name }}
  labels: {{- include "ande.labels" $signer | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "ande.labels" $signer | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: signer
      from:
        - podSelector:
            matchLabels: {{- include "ande.labels" $node | nindent 14 }}
{{- end }}
{{- end }}
