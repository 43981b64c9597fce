{{/* Takes the labels of the pods. Spreads them evenly over the nodes that take pods at this moment. */}}
{{- define "vedette.evenSpread" -}}
- topologyKey: kubernetes.io/hostname
  maxSkew: 1
  whenUnsatisfiable: DoNotSchedule
  nodeTaintsPolicy: Honor
  labelSelector:
    matchLabels: {{- . | nindent 6 }}
{{ include "vedette.zoneSpread" . }}
{{- end -}}

{{/* Takes the labels of the pods. Zones are only preferred, because a strict rule excludes all nodes without a zone. */}}
{{- define "vedette.zoneSpread" -}}
- topologyKey: topology.kubernetes.io/zone
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  labelSelector:
    matchLabels: {{- . | nindent 6 }}
{{- end -}}

{{/*
Takes the root, the name of the StatefulSet, and the labels of its pods. A node gets no more members than may fail together, or
a third of them if that is more. A drained node counts as an empty one, so its member waits instead of joining another member.
*/}}
{{- define "vedette.memberSpread" -}}
{{- $root := first . -}}
{{- $size := include "vedette.setSize" $root | int -}}
{{- $most := max (div (sub $size 1) 2) (div (add $size 2) 3) -}}
{{- /* Any two members may hold the majority of a shard. */ -}}
{{- if eq $root.Values.mode "sharded" }}{{ $most = 1 }}{{ end -}}
{{- $sharing := $root.Values.sharedNodes | default "auto" -}}
{{- if eq $sharing "auto" -}}
{{- /* Volumes may tie the running members to their nodes. A rule against those nodes would keep a member from starting again. */ -}}
{{- $counts := dict -}}
{{- range $index := until $size -}}
{{- with lookup "v1" "Pod" $root.Release.Namespace (printf "%s-%d" (index $ 1) $index) | dig "spec" "nodeName" "" -}}
{{- $_ := set $counts . (get $counts . | default 0 | add1) -}}
{{- if gt (get $counts .) $most }}{{ $sharing = "allowed" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if eq $sharing "allowed" -}}
{{ include "vedette.evenSpread" (last .) }}
{{- else -}}
- topologyKey: kubernetes.io/hostname
  maxSkew: {{ $most }}
  whenUnsatisfiable: DoNotSchedule
  nodeTaintsPolicy: Ignore
  {{- if eq $sharing "never" }}
  {{- /* The emptiest node then always counts as empty, so maxSkew is the limit of each node. */}}
  minDomains: {{ $size }}
  {{- end }}
  labelSelector:
    matchLabels: {{- last . | nindent 6 }}
{{- if gt $most 1 }}
- topologyKey: kubernetes.io/hostname
  maxSkew: 1
  whenUnsatisfiable: ScheduleAnyway
  labelSelector:
    matchLabels: {{- last . | nindent 6 }}
{{- end }}
{{ include "vedette.zoneSpread" (last .) }}
{{- end -}}
{{- end -}}
