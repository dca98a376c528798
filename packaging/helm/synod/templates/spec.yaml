apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-spec}
data:
  network.toml: {{ toJson .Values.chainSpec }}
  followers: {{ .Values.nodes.followerKeys | default list | compact | join "\n" | toJson }}
  {{- /* A file, not an argument: pods that wait for its removal go on without an update, which would wait for a quorum. */}}
  {{- if .Values.setup }}
  setup: ""
  {{- end }}
