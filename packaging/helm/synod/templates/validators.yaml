{{- define "synod.validator" }}
replicas: {{ .Values.validators.count }}
ports: {http: 9334}
headless: true
{{- /* On a volume of its own, the high-water file reveals a snapshot of the other. */}}
claims: {data: {{ .Values.validators.storage }}, high-water: 1Gi}
secrets: [node.token, validator.passphrase]
needs: "[ -e /data/protection.sqlite ] && [ -e /high-water/mark ] && [ ! -e /data/restoring ]"
ready: /v1/status?voting=true
spare: {{ include "synod.spareVoters" (list . .Values.validators.count) }}
command: [synod-validator, run]
env:
  - {name: SYNOD_VALIDATOR_DATA, value: /data}
  - {name: SYNOD_VALIDATOR_HIGH_WATER, value: /high-water/mark}
args:
  - --listen={{ include "synod.address" $ }}:9334
  - --payout={{ .Values.payout }}
  - --passphrase-file=/secrets/validator.passphrase
  - --node-token-file=/secrets/node.token
  {{- include "synod.nodeOptions" . }}
{{- end }}

{{- if int .Values.validators.count }}
{{- include "synod.part" (list . "validator" .Values.validators) }}
{{- end }}
