{{/*
The number of this release's validators that may be down at the same time.

The chain needs more than two thirds of the stake. A budget counts pods and cannot tell which ones are down, so the
count assumes the validators with the most stake. A budget cannot see other operators' evictions either, so a release
that shares the validator set takes down at most one validator.
*/}}
{{- define "ande.tolerated" -}}
{{- $total := int64 .Values.budget.otherStake }}
{{- $stakes := list }}
{{- range .Values.validators }}
  {{- $total = add $total .stake }}
  {{- /* Templates can only sort text. */}}
  {{- $stakes = append $stakes (printf "%020d" (int64 .stake)) }}
{{- end }}
{{- $down := int64 .Values.budget.offlineStake }}
{{- $tolerated := 0 }}
{{- range sortAlpha $stakes | reverse }}
  {{- $down = add $down (atoi .) }}
  {{- if lt (mul $down 3) $total }}
    {{- $tolerated = add1 $tolerated }}
  {{- end }}
{{- end }}
{{- if .Values.budget.otherStake }}{{ min $tolerated 1 }}{{ else }}{{ $tolerated }}{{ end }}
{{- end }}
