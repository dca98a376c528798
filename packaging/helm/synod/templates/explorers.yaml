{{- define "synod.explorer" }}
replicas: {{ .Values.explorers.replicas }}
ports: {http: 9332, esplora: 9335}
{{- /* Each explorer has its own mempool and change feed. A wallet that alternated between them would skip events. */}}
affinity: ClientIP
secrets: [explorer.token]
{{- if .Values.explorers.postgresql }}
env:
  - {name: SYNOD_EXPLORER_DATABASE, valueFrom: {secretKeyRef: {name: {{ quote .Values.secret }}, key: explorer.database}}}
{{- else }}
claims: {data: {{ .Values.explorers.storage }}}
{{- end }}
{{- if gt (int .Values.explorers.replicas) 1 }}
spare: 1
{{- end }}
command: [synod-explorer]
args:
  - --data=/data
  - --listen={{ include "synod.address" $ }}:9332
  - --esplora-listen={{ include "synod.address" $ }}:9335
  - --token-file=/secrets/explorer.token
  {{- include "synod.nodeOptions" . }}
{{- end }}

{{- if and (int .Values.explorers.replicas) (not .Values.testnet.enabled) }}
{{- include "synod.part" (list . "explorer" .Values.explorers) }}
{{- end }}
