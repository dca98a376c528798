{{- define "synod.testnet" }}
replicas: 1
ports: {http: 9300, electrum: 9329, zmq: 9338}
claims: {data: {{ .Values.testnet.storage }}}
{{- /* Ready means that the faucet can pay. A tester who has stopped the nodes must still reach the control API. */}}
started: /health/ready
ready: /health/live
{{- $args := prepend (.Values.testnet.args | default list) "--no-ephemeral" }}
{{- if .Values.ipv6 }}{{ $args = prepend $args "--listen=[::]" }}{{ end }}
env:
  - {name: SYNOD_UP_OPTIONS, value: {{ print ($args | compact | join " ") (include "synod.hostOptions" (list . "testnet")) | quote }}}
  - {name: SYNOD_UP_TOKEN, valueFrom: {secretKeyRef: {name: {{ quote .Values.secret }}, key: testnet.token}}}
  - {name: SYNOD_UP_RPC_PASSWORD, valueFrom: {secretKeyRef: {name: {{ quote .Values.secret }}, key: testnet.password, optional: true}}}
{{- end }}

{{- if .Values.testnet.enabled }}
{{- include "synod.part" (list . "testnet" .Values.testnet) }}
{{- end }}
