{{- range .Values.validators }}
{{- if .signer }}
{{- $signer := dict "root" $ "component" "signer" "name" (printf "%s-signer-%s" $.Release.Name .name) "secret" .signer.secret }}
---
{{ include "ande.keyHolder" $signer }}
    spec:
      {{- include "ande.pod" $signer | nindent 6 }}
      containers:
        - name: signer
          image: {{ include "ande.image" $ }}
          command: [/usr/bin/ande-signer, run, --dir, /var/lib/ande-signer]
          env:
            # Secrets are group-readable, which the signer accepts only in a directory of credentials.
            - {name: CREDENTIALS_DIRECTORY, value: /var/lib/ande-signer}
          ports:
            - {name: signer, containerPort: 26659}
          livenessProbe:
            tcpSocket: {port: signer}
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            tcpSocket: {port: signer}
            periodSeconds: 3
          volumeMounts:
            - {name: data, mountPath: /var/lib/ande-signer}
            {{- range list "signer.toml" "identity.key" "validator.key" }}
            - {name: keys, mountPath: /var/lib/ande-signer/{{ . }}, subPath: {{ . }}, readOnly: true}
            {{- end }}
          {{- include "ande.container" $signer | nindent 10 }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: {{ .signer.secret }}-data}
        - name: keys
          secret:
            secretName: {{ quote .signer.secret }}
            defaultMode: 0440
            # With this list the pod's events name a missing file.
            items:
              {{- range list "signer.toml" "identity.key" "validator.key" }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
{{- end }}
{{- end }}
