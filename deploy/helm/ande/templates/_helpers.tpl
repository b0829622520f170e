{{/*
Templates that need more than the root context take a dict with the root context as `root`.
`component` is validator, signer, follower or haproxy, and names the section of the values.
`name` is the name of the StatefulSet or Deployment.
*/}}

{{- define "ande.releaseLabels" -}}
app.kubernetes.io/name: ande
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ande.labels" -}}
{{ include "ande.releaseLabels" .root }}
app.kubernetes.io/component: {{ .component }}
ande/workload: {{ .name }}
{{- end }}

{{- define "ande.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{/* The DNS name of a StatefulSet's pod. It is fully qualified, because HAProxy ignores search domains. */}}
{{- define "ande.host" -}}
{{ .pod }}.{{ .root.Release.Name }}-pods.{{ .root.Release.Namespace }}.svc.{{ .root.Values.clusterDomain }}
{{- end }}

{{/* The names of all node pods, as JSON: {"validator": [...], "follower": [...]}. */}}
{{- define "ande.nodes" -}}
{{- $validators := list }}
{{- range .Values.validators }}
{{- $validators = append $validators (printf "%s-validator-%s-0" $.Release.Name .name) }}
{{- end }}
{{- $followers := list }}
{{- range until (int .Values.follower.replicas) }}
{{- $followers = append $followers (printf "%s-follower-%d" $.Release.Name .) }}
{{- end }}
{{- dict "validator" $validators "follower" $followers | toJson }}
{{- end }}

{{/* The settings that every pod has. They satisfy the `restricted` pod security profile. */}}
{{- define "ande.pod" -}}
{{- $values := get .root.Values .component -}}
automountServiceAccountToken: false
# A Service named ande-... would set ANDE_... variables, which a node rejects as unknown keys.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # By default the kubelet makes every file group-writable at each mount, and such a slashing protection file is rejected.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "ande.releaseLabels" .root | nindent 14 }}
              app.kubernetes.io/component: {{ .component }}
{{- with $values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The settings that every container has. */}}
{{- define "ande.container" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
resources: {{- (get .root.Values .component).resources | toYaml | nindent 2 }}
{{- end }}

{{/* The spec of a claim, from a `storage` section of the values. */}}
{{- define "ande.claimSpec" -}}
accessModes: [{{ .accessMode }}]
{{- with .class }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ quote .size }}
{{- end }}

{{/*
The claim and the first part of the StatefulSet of a pod that has keys in the Secret `secret`.

The claim has the slashing protection, and is named after the Secret rather than the pod. A second replica or a renamed
validator therefore gets the same locked file instead of an empty one, and Helm rejects a second release with these keys.
*/}}
{{- define "ande.keyHolder" -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .secret }}-data
  labels: {{- include "ande.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
spec: {{- include "ande.claimSpec" (get .root.Values .component).storage | nindent 2 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  labels: {{- include "ande.labels" . | nindent 4 }}
spec:
  replicas: 1
  serviceName: {{ .root.Release.Name }}-pods
  # Rolling updates ignore disruption budgets, so an upgrade would restart all validators at the same time.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{- include "ande.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ande.labels" . | nindent 8 }}
{{- end }}

{{/* The first part of a Service for clients outside the release. Also takes `type` and `annotations`. */}}
{{- define "ande.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  labels: {{- include "ande.labels" . | nindent 4 }}
  {{- $annotations := deepCopy (.annotations | default dict) }}
  {{- if eq .type "LoadBalancer" }}
    {{- /* With IP targets, AWS would replace the client's address despite externalTrafficPolicy. */}}
    {{- $_ := merge $annotations (dict "service.beta.kubernetes.io/aws-load-balancer-target-group-attributes" "preserve_client_ip.enabled=true") }}
  {{- end }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  {{- if eq .type "LoadBalancer" }}
  # Keeps the client's address, on which the rate limits depend.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "ande.labels" . | nindent 4 }}
{{- end }}

{{/* A budget that lets one pod of a workload be evicted at a time. */}}
{{- define "ande.oneAtATime" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  labels: {{- include "ande.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "ande.labels" . | nindent 6 }}
{{- end }}
