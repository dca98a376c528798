{{- define "synod.miner" }}
replicas: 1
ports: {http: 9331}
command: [synod-miner]
args:
  - --data=/data
  - --listen={{ include "synod.address" $ }}:9331
  - --payout={{ .Values.payout }}
  {{- include "synod.nodeOptions" . }}
{{- end }}

{{- if .Values.miner.enabled }}
{{- include "synod.part" (list . "miner" .Values.miner) }}
{{- end }}
