{{- with include "ande.problems" . }}
{{- fail (print "the values are invalid:" (replace "\n" "\n  - " .)) }}
{{- end }}
