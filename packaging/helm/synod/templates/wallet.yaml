{{- define "synod.wallet" }}
{{- $unlocked := .Values.wallet.unlock | ternary .Values.wallet.names list }}
replicas: 1
ports: {http: 9333}
claims: {data: {{ .Values.wallet.storage }}}
secrets: [wallet.token{{ range $unlocked }}, {{ . }}.password{{ end }}]
token: [wallet.token, /data/wallet.token]
needs: "[ -e /data/wallets/{{ join ".wallet ] && [ -e /data/wallets/" .Values.wallet.names }}.wallet ]"
command: [synod-wallet, serve]
env:
  - {name: SYNOD_WALLET_DIR, value: /data/wallets}
  - {name: SYNOD_EXPLORER, value: "http://{{ .Release.Name }}-explorer:9332/api"}
args:
  - --data=/data
  - --listen={{ include "synod.address" $ }}:9333
  {{- range $unlocked }}
  - --unlock={{ . }}=/secrets/{{ . }}.password
  {{- end }}
{{- end }}

{{- if .Values.wallet.names }}
{{- include "synod.part" (list . "wallet" .Values.wallet) }}
{{- end }}
