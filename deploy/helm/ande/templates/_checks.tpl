{{/* Lists what is wrong with the values, one problem per line. values.schema.json has checked their types. */}}
{{- define "ande.problems" -}}
{{- $dnsName := "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$" }}
{{- $address := "^0x[0-9a-fA-F]{40}$" }}
{{- $names := dict
  "network.configMap" .Values.network.configMap "network.claim" .Values.network.claim "l1.secret" .Values.l1.secret
  "adminTokenSecret" .Values.adminTokenSecret "haproxy.tlsSecret" .Values.haproxy.tlsSecret }}
{{- $configs := dict "config" .Values.config "follower.config" .Values.follower.config }}

{{- if not (regexMatch "^[a-z][-a-z0-9]{0,19}$" .Release.Name) }}
the release name {{ quote .Release.Name }} cannot start the name of a Service: use up to 20 lowercase letters, digits and hyphens, starting with a letter
{{- end }}
{{- if not (regexMatch $dnsName .Values.clusterDomain) }}
clusterDomain {{ quote .Values.clusterDomain }} is not a DNS name: use your cluster's domain, such as cluster.local
{{- end }}
{{- if not .Values.image.repository }}
image.repository is not set: build deploy/Dockerfile, push the image to your registry, and name it here
{{- end }}
{{- if not (or .Values.validators .Values.follower.replicas) }}
the release has no nodes: add an entry to validators, or set follower.replicas
{{- end }}

{{- with .Values.network }}
{{- if ne 1 (len (compact (list .configMap .download .claim))) }}
network.json needs one source: set exactly one of network.configMap, network.download and network.claim
{{- end }}
{{- $files := list }}
{{- range $index, $_ := .download }}
{{- if or (not (regexMatch "^\\w[-.\\w]*$" .name)) (has .name $files) }}
network.download[{{ $index }}].name {{ quote .name }} cannot be used: give each file its own name, without a directory
{{- end }}
{{- $files = append $files .name }}
{{- if not (regexMatch "^https?://\\S+$" .url) }}
network.download[{{ $index }}].url is not a URL: write it as https://HOST/PATH
{{- end }}
{{- if not (regexMatch "^[0-9a-fA-F]{64}$" .sha256) }}
network.download[{{ $index }}].sha256 is not a digest: use the 64 digits that `sha256sum FILE` prints
{{- end }}
{{- end }}
{{- if and $files (not (has "network.json" $files)) }}
network.download lacks the network file: add an entry with the name network.json
{{- end }}
{{- end }}

{{- with .Values.l1 }}
{{- if eq (empty .rpcUrls) (empty .secret) }}
nodes need one list of L1 endpoints: set either l1.rpcUrls or l1.secret
{{- end }}
{{- range $key, $urls := pick . "rpcUrls" "beaconUrls" }}
{{- range $index, $url := $urls }}
{{- if not (regexMatch "^https?://\\S+$" $url) }}
l1.{{ $key }}[{{ $index }}] is not an HTTP URL: write it as https://HOST/PATH
{{- else if regexMatch "[?@]|://.*/[^/]{20}" $url }}
l1.{{ $key }}[{{ $index }}] seems to contain an API key, which a ConfigMap would expose: move the URLs to l1.secret
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- if gt (int64 .Values.budget.offlineStake) (int64 .Values.budget.otherStake) }}
budget.offlineStake exceeds budget.otherStake: include the offline validators in budget.otherStake
{{- end }}

{{- /* Maps each value that must be unique to its first use. */}}
{{- $used := dict }}
{{- range $index, $_ := .Values.validators }}
{{- $at := printf "validators[%d]" $index }}
{{- $_ := set $names (print $at ".secret") .secret }}
{{- $_ := set $configs (print $at ".config") .config }}
{{- $unique := dict "name" (print "the name " (quote .name)) "secret" (print "the Secret " (quote .secret)) }}
{{- if not (regexMatch "^[a-z0-9]([-a-z0-9]{0,18}[a-z0-9])?$" .name) }}
{{ $at }}.name {{ quote .name }} cannot be part of a pod's name: use up to 20 lowercase letters, digits and hyphens
{{- end }}
{{- if or (not .secret) (and .signer (not .signer.secret)) }}
{{ $at }} has an empty secret: name the Secret that has the keys
{{- end }}
{{- with .host }}
{{- $_ := set $unique "host" (print "the host " (quote .)) }}
{{- if not (regexMatch $dnsName .) }}
{{ $at }}.host {{ quote . }} is not a host: use a lowercase DNS name or an IPv4 address, without scheme and port
{{- end }}
{{- end }}
{{- if and (or .feeRecipient .signer) (not (regexMatch $address (toString .feeRecipient))) }}
{{ $at }}.feeRecipient is not an address: name the account for the tips, as 0x and 40 digits (a signer cannot spend them)
{{- end }}
{{- with .signer }}
{{- $_ := set $names (print $at ".signer.secret") .secret }}
{{- $_ := set $unique "signer.secret" (print "the Secret " (quote .secret)) }}
{{- $_ := set $unique "signer.validator" (print "the key " (quote (lower .validator))) }}
{{- if not (and (regexMatch "^0x[0-9a-fA-F]{64}$" .id) (regexMatch $address .validator)) }}
{{ $at }}.signer has an invalid id or validator: copy both from `ande-signer show`
{{- end }}
{{- end }}
{{- range $key, $value := $unique }}
{{- with get $used $value }}
{{ $at }}.{{ $key }} repeats {{ $value }} of {{ . }}: give each its own, because two pods with one key get the validator slashed
{{- end }}
{{- $_ := set $used $value (print $at "." $key) }}
{{- end }}
{{- end }}

{{- range $at, $name := $names }}
{{- if and $name (or (not (regexMatch $dnsName $name)) (gt (len $name) 240)) }}
{{ $at }} {{ quote $name }} is not the name of an object: use up to 240 lowercase letters, digits, hyphens and dots
{{- end }}
{{- end }}

{{- $owned := dict
  "keys" "validators[].secret" "signer" "validators[].signer" "p2p" "validators[].host"
  "ops.admin_token_file" "adminTokenSecret" "l1.rpc_urls" "l1.rpcUrls" "l1.beacon_urls" "l1.beaconUrls"
  "consensus.fee_recipient" "validators[].feeRecipient"
  "rpc.listen" "the Services" "rpc.ws_listen" "the Services" "ops.listen" "the Services" }}
{{- range $at, $config := $configs }}
{{- range $section, $keys := $config }}
{{- range $key, $_ := $keys }}
{{- $path := print $section "." $key }}
{{- if not (regexMatch "^[a-z0-9_]+\\.[a-z0-9_]+$" $path) }}
{{ $at }} has the key {{ quote $path }}: use the sections and keys of docs/config.md
{{- else if or (hasKey $owned $section) (hasKey $owned $path) }}
{{ $at }}.{{ $path }} is set by the chart: remove it, and use {{ get $owned $section | default (get $owned $path) }}
{{- end }}
{{- end }}
{{- if not $keys }}
{{ $at }} has the empty section {{ quote $section }}: remove it
{{- end }}
{{- end }}
{{- end }}
{{- end }}
