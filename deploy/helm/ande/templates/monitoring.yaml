{{- /* files/rules and files/prometheus.yml are links to the generated files in monitoring/. */}}
{{- if .Values.monitoring.enabled }}
{{- $labels := merge (include "ande.releaseLabels" . | fromYaml) .Values.monitoring.labels }}
{{- $prometheus := .Files.Get "files/prometheus.yml" | fromYaml }}
{{- $relabelings := dict }}
{{- range $prometheus.scrape_configs }}
  {{- $_ := set $relabelings .job_name (toYaml .metric_relabel_configs | replace "source_labels" "sourceLabels") }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  groups:
    {{- range $path, $_ := .Files.Glob "files/rules/*.yml" }}
    {{- range ($.Files.Get $path | fromYaml).groups }}
    {{- set . "interval" $prometheus.global.evaluation_interval | list | toYaml | nindent 4 }}
    {{- end }}
    {{- end }}
---
# The targets are static, because service discovery would drop a missing pod instead of reporting it as down.
apiVersion: monitoring.coreos.com/v1alpha1
kind: ScrapeConfig
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  scrapeInterval: {{ $prometheus.global.scrape_interval }}
  scrapeTimeout: {{ $prometheus.global.scrape_timeout }}
  metricRelabelings: {{- $relabelings.sequencer | nindent 4 }}
  staticConfigs:
    {{- range $role, $pods := include "ande.nodes" . | fromJson }}
    {{- range $pods }}
    - targets: ["{{ include "ande.host" (dict "root" $ "pod" .) }}:9090"]
      labels: {job: sequencer, instance: {{ . }}, role: {{ $role }}}
    {{- end }}
    {{- end }}
{{- if .Values.haproxy.replicas }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}-haproxy
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "ande.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: haproxy
  podMetricsEndpoints:
    - port: stats
      interval: {{ $prometheus.global.scrape_interval }}
      scrapeTimeout: {{ $prometheus.global.scrape_timeout }}
      relabelings:
        - {targetLabel: job, replacement: haproxy}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      metricRelabelings: {{- $relabelings.haproxy | nindent 8 }}
{{- end }}
{{- end }}
