{{- range .Values.validators }}
{{- $name := printf "%s-validator-%s" $.Release.Name .name }}
{{- $host := .host | default (include "ande.host" (dict "root" $ "pod" (print $name "-0"))) }}
{{- $keys := list "node.key" "poster.key" }}
{{- $own := dict
  "keys" (dict "node" "/run/secrets/keys/node.key" "poster" "/run/secrets/keys/poster.key")
  "p2p" (dict "advertise" (print $host ":30303")) }}
{{- if .signer }}
  {{- $signer := include "ande.host" (dict "root" $ "pod" (printf "%s-signer-%s-0" $.Release.Name .name)) }}
  {{- $_ := set $own "signer" (dict "id" .signer.id "validator" .signer.validator "address" (print $signer ":26659")) }}
{{- else }}
  {{- $keys = append $keys "validator.key" }}
  {{- $_ := set $own.keys "validator" "/run/secrets/keys/validator.key" }}
  {{- $_ := set $own.keys "guard" "/var/lib/ande/sign-guard" }}
{{- end }}
{{- with .feeRecipient }}
  {{- $_ := set $own "consensus" (dict "fee_recipient" .) }}
{{- end }}
{{- $config := mergeOverwrite (deepCopy (.config | default dict)) $own }}
{{- $node := dict "root" $ "component" "validator" "name" $name "secret" .secret "keys" $keys "config" $config "isExposed" (not (empty .host)) }}
---
{{ include "ande.nodeConfigMap" $node }}
---
{{ include "ande.keyHolder" $node }}
      annotations:
        checksum/config: {{ include "ande.nodeToml" $node | sha256sum | quote }}
    spec: {{- include "ande.nodePod" $node | nindent 6 }}
{{- if .host }}
---
{{ include "ande.service" (dict "root" $ "component" "validator" "name" $name "type" $.Values.validator.serviceType "annotations" .serviceAnnotations) }}
  # Other validators must reach a node that is catching up.
  publishNotReadyAddresses: true
  ports:
    - {name: rpc, port: 8545, targetPort: rpc}
    - {name: p2p, port: 30303, targetPort: p2p}
{{- end }}
{{- end }}
