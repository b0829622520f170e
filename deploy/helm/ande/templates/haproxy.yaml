{{- with .Values.haproxy }}
{{- if .replicas }}
{{- $haproxy := dict "root" $ "component" "haproxy" "name" (print $.Release.Name "-haproxy") "type" .serviceType "annotations" .serviceAnnotations }}
{{- $nodes := include "ande.nodes" $ | fromJson }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $haproxy.name }}
  labels: {{- include "ande.labels" $haproxy | nindent 4 }}
spec:
  replicas: {{ int .replicas }}
  selector:
    matchLabels: {{- include "ande.labels" $haproxy | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ande.labels" $haproxy | nindent 8 }}
    spec:
      {{- include "ande.pod" $haproxy | nindent 6 }}
      # The preStop sleep, and HAProxy's hard-stop-after.
      terminationGracePeriodSeconds: 40
      initContainers:
        - name: render
          image: {{ include "ande.image" $ }}
          command: [/usr/bin/ande, haproxy, render]
          args:
            - --out=/etc/ande-haproxy/haproxy.cfg
            - --rpc-bind=0.0.0.0:8545
            - --ws-bind=0.0.0.0:8546
            - --stats-bind=0.0.0.0:8404
            {{- if .tlsSecret }}
            - --tls-bind=0.0.0.0:8443
            - --tls-certs=/run/secrets/tls/tls.pem
            {{- end }}
            {{- with .writesPer10s }}
            - --writes-per-10s={{ int64 . }}
            {{- end }}
            {{- with .readsPer10s }}
            - --reads-per-10s={{ int64 . }}
            {{- end }}
            {{- range $role, $pods := $nodes }}
            {{- /* Without validators in the release, the followers are the only backends. */}}
            {{- $flag := ternary "follower" "node" (and (eq $role "follower") (not (empty $nodes.validator))) }}
            {{- range $pods }}
            {{- $host := include "ande.host" (dict "root" $ "pod" .) }}
            - --{{ $flag }}={{ . }}=http://{{ $host }}:8545,ws://{{ $host }}:8546
            {{- end }}
            {{- end }}
          volumeMounts:
            - {name: config, mountPath: /etc/ande-haproxy}
          {{- include "ande.container" $haproxy | nindent 10 }}
      containers:
        - name: haproxy
          image: {{ quote .image }}
          command: [haproxy, -W, -db, -f, /etc/ande-haproxy/haproxy.cfg]
          ports:
            - {name: http, containerPort: 8545}
            - {name: https, containerPort: 8443}
            - {name: stats, containerPort: 8404}
          livenessProbe:
            httpGet: {path: /healthz, port: stats}
            timeoutSeconds: 5
          # Passes once HAProxy has resolved a node's name and the node is ready.
          readinessProbe:
            httpGet: {path: /lbz, port: http}
            periodSeconds: 3
            timeoutSeconds: 5
          # Keeps serving until the Service has removed the pod.
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          volumeMounts:
            - {name: config, mountPath: /etc/ande-haproxy, readOnly: true}
            {{- if .tlsSecret }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
          {{- include "ande.container" $haproxy | nindent 10 }}
      volumes:
        - name: config
          emptyDir: {}
        {{- with .tlsSecret }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            # HAProxy looks for the key of FILE in FILE.key.
            items:
              - {key: tls.crt, path: tls.pem}
              - {key: tls.key, path: tls.pem.key}
        {{- end }}
---
{{ include "ande.service" $haproxy }}
  ports:
    - {name: http, port: 80, targetPort: http}
    {{- if .tlsSecret }}
    - {name: https, port: 443, targetPort: https}
    {{- end }}
---
{{ include "ande.oneAtATime" $haproxy }}
{{- end }}
{{- end }}
