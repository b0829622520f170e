{{- if .Values.follower.replicas }}
{{- $node := dict "root" . "component" "follower" "name" (print .Release.Name "-follower") "config" .Values.follower.config }}
{{ include "ande.nodeConfigMap" $node }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $node.name }}
  labels: {{- include "ande.labels" $node | nindent 4 }}
spec:
  replicas: {{ int .Values.follower.replicas }}
  serviceName: {{ .Release.Name }}-pods
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "ande.labels" $node | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ande.labels" $node | nindent 8 }}
      annotations:
        checksum/config: {{ include "ande.nodeToml" $node | sha256sum | quote }}
    spec: {{- include "ande.nodePod" $node | nindent 6 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "ande.claimSpec" .Values.follower.storage | nindent 8 }}
---
{{ include "ande.oneAtATime" $node }}
{{- end }}
