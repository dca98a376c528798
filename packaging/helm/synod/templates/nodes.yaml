{{- define "synod.node" }}
{{- $nodes := .Values.nodes }}
{{- $areMembers := and (has .Values.engine (list "bft" "raft" "paxos")) (not $nodes.followers) }}
{{- $host := printf "$(POD).%s-node.%s.svc" .Release.Name .Release.Namespace }}
replicas: {{ $nodes.count }}
ports: {http: 9330, peers: 9340}
headless: true
claims: {data: {{ $nodes.storage }}}
secrets: [node.token]
token: [node.token, /data/token]
followers: {{ has .Values.engine (list "bft" "raft" "paxos") }}
tls: {{ quote $nodes.tlsSecret }}
annotations: {checksum/spec: {{ sha256sum .Values.chainSpec | quote }}}
{{- /* A closed node, or one with a list of keys, would generate its own. */}}
{{- if or $areMembers (regexMatch `(?m)^\s*closed\s*=\s*true` .Values.chainSpec) (regexMatch "--member[= ]" (join " " $nodes.args)) }}
needs: "[ -e /data/member.key ]"
{{- else }}
needs: "[ -s /spec/network.toml ]"
{{- end }}
{{- if $areMembers }}
ready: /v1/chain/committed?voting=true
spare: {{ include "synod.spareVoters" (list . $nodes.count) }}
{{- else if and (eq (int $nodes.count) 1) (int .Values.validators.count) }}
{{- /* All validators of the release depend on this node. */}}
spare: {{ eq (int .Values.validators.count) 1 | ternary (include "synod.spareVoters" (list . 1)) 0 }}
{{- else }}
spare: 1
{{- end }}
command:
  - sh
  - -c
  - |
    for host in {{ include "synod.hosts" (list . "node" $nodes.count) | trim }}; do
      [ $host = {{ $host }} ] || set -- "$@" --peer=http://$host:9340
    done
    exec synod-node run "$@"
  - sh
env:
  - {name: SYNOD_NODE_DATA, value: /data}
args:
  - --network=/spec/network.toml
  - --listen={{ include "synod.address" $ }}:9330
  - --peer-listen={{ include "synod.address" $ }}:9340
  - --announce={{ $nodes.announce | default (printf "http://%s:9340" $host) }}
  {{- range $nodes.peers }}
  - --peer={{ . }}
  {{- end }}
  {{- if and $areMembers .Values.payout }}
  - --payout={{ .Values.payout }}
  {{- end }}
  {{- if $nodes.tlsSecret }}
  - --tls-cert=/tls/tls.crt
  - --tls-key=/tls/tls.key
  - --tls-ca=/tls/ca.crt
  {{- end }}
{{- end }}

{{- if not .Values.testnet.enabled }}
{{- include "synod.part" (list . "node" .Values.nodes) }}
{{- range until (.Values.nodes.expose | empty | ternary 0 (int .Values.nodes.count)) }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $.Release.Name }}-node-{{ . }}}
spec:
  type: {{ $.Values.nodes.expose }}
  selector: {statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-node-{{ . }}}
  publishNotReadyAddresses: true
  ports: [{name: peers, port: 9340}]
{{- end }}
{{- end }}
