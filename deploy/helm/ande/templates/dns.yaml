# Gives the pod of each node and signer a DNS name, whether or not the pod is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-pods
  labels: {{- include "ande.releaseLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ande.releaseLabels" . | nindent 4 }}
