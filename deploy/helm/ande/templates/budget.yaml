{{- if .Values.validators }}
{{- $pods := len .Values.validators }}
{{- range .Values.validators }}
{{- if .signer }}{{ $pods = add1 $pods }}{{ end }}
{{- end }}
# A validator without its signer does not vote, so one budget covers both kinds of pods.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-quorum
  labels: {{- include "ande.releaseLabels" . | nindent 4 }}
spec:
  # Not maxUnavailable, which stops counting a StatefulSet while its only pod does not exist.
  minAvailable: {{ sub $pods (include "ande.tolerated" .) }}
  selector:
    matchLabels: {{- include "ande.releaseLabels" . | nindent 6 }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [validator, signer]}
{{- end }}
