{{- /* The host names of a StatefulSet's pods: (list $ NAME COUNT). */}}
{{- define "synod.hosts" }}
{{- $ := first . }}{{ $name := printf "%s-%s" $.Release.Name (index . 1) }}
{{- range until (int (last .)) }} {{ $name }}-{{ . }}.{{ $name }}.{{ $.Release.Namespace }}.svc{{ end }}
{{- end }}

{{- /* The options that name all nodes of the release, as items of a list. */}}
{{- define "synod.nodeOptions" }}
{{- range include "synod.hosts" (list . "node" .Values.nodes.count) | trim | splitList " " }}
  - --node=http://{{ . }}:9330
{{- end }}
{{- end }}

{{- /* How many voters may be evicted: 1 if the network tolerates a failure, else 0. (list $ COUNT) */}}
{{- define "synod.spareVoters" }}
{{- $ := first . }}
{{- ge (int ($.Values.voters | default (last .))) (has $.Values.engine (list "raft" "paxos") | ternary 3 4) | ternary 1 0 }}
{{- end }}

{{- /* The address on which the pods listen. */}}
{{- define "synod.address" }}{{ .Values.ipv6 | default false | ternary "[::]" "0.0.0.0" }}{{ end }}

{{- /* What every pod has, for the "restricted" Pod Security Standard. */}}
{{- define "synod.pod" -}}
automountServiceAccountToken: false
{{- /* The variables of a Service named synod-node would be read as settings. */}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
  {{- if not .Values.clusterAssignsUser }}
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  {{- end }}
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "synod.container" -}}
image: {{ quote .Values.image }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{- /*
The Service, pods and disruption budget of a part: (list $ NAME VALUES). The template "synod.NAME" describes the part:

  replicas, command, args, env, annotations
  ports      by name; the probes use `http`
  headless   whether its clients name single pods, ready or not
  claims     the sizes of its volumes, each mounted at /NAME; without any, it is a Deployment
  secrets    the entries of the Secret that it reads in /secrets
  needs      a shell condition on its volumes, for which the container `setup` waits
  token      [SECRET ENTRY, PATH] of a token that the program reads from its data directory
  followers  whether the program reads the ConfigMap's list of followers from its data directory
  started, ready   the paths of those probes
  spare      how many pods may be evicted; without it there is no budget
*/}}
{{- define "synod.part" }}
{{- $ := first . }}{{ $role := index . 1 }}{{ $values := last . }}
{{- $part := include (print "synod." $role) $ | fromYaml }}
{{- with $part.Error }}{{ fail . }}{{ end }}
{{- $name := printf "%s-%s" $.Release.Name $role }}
{{- $labels := dict "app.kubernetes.io/name" "synod" "app.kubernetes.io/instance" $.Release.Name "app.kubernetes.io/component" $role | toJson }}
{{- $env := concat (list (dict "name" "POD" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")))) ($part.env | default list) }}
{{- $mounts := list }}
{{- range concat (list "data" "tmp" "spec" "secrets") (keys ($part.claims | default dict) | sortAlpha) ($part.tls | empty | ternary list (list "tls")) | uniq }}
{{- $mounts = append $mounts (dict "name" . "mountPath" (print "/" .)) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  selector: {{ $labels }}
  {{- if $part.headless }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- end }}
  sessionAffinity: {{ $part.affinity | default "None" }}
  ports:
    {{- range $port, $number := $part.ports }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
---
apiVersion: apps/v1
kind: {{ empty $part.claims | ternary "Deployment" "StatefulSet" }}
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  replicas: {{ $.Values.stopped | ternary 0 $part.replicas }}
  selector: {matchLabels: {{ $labels }}}
  {{- if $part.claims }}
  serviceName: {{ $name }}
  {{- /* No member is ready before a quorum runs. Updates still go one pod at a time. */}}
  podManagementPolicy: Parallel
  volumeClaimTemplates:
    {{- range $claim, $size := $part.claims }}
    - metadata: {name: {{ $claim }}}
      spec:
        accessModes: [{{ $.Values.accessMode }}]
        resources: {requests: {storage: {{ $size }}}}
        {{- with $.Values.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
    {{- end }}
  {{- else }}
  {{- /* Explorers that share a database are upgraded together. */}}
  strategy: {type: Recreate}
  {{- end }}
  template:
    metadata: {labels: {{ $labels }}, annotations: {{ $part.annotations | default dict | toJson }}}
    spec:
      {{- include "synod.pod" $ | nindent 6 }}
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {{ $labels }}}}}
      {{- if $part.needs }}
      initContainers:
        {{- /* It only waits, also for the operator's commands to end, which its own end would kill. It never touches a key. */}}
        - name: setup
          {{- include "synod.container" $ | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              trap 'exit 143' TERM
              is_alone() { set -- /proc/[0-9]*; [ $# = 1 ]; }
              echo 'waiting for setup=false, and for: {{ $part.needs }}'
              until [ ! -e /spec/setup ] && {{ $part.needs }} && is_alone; do sleep 1; done
              {{- with $part.token }}
              ln -sf /secrets/{{ first . }} {{ last . }}
              {{- end }}
              {{- if $part.followers }}
              ln -sf /spec/followers /data/followers
              {{- end }}
          env: {{ toJson $env }}
          resources: {{ toJson $values.resources }}
          volumeMounts: {{ toJson $mounts }}
      {{- end }}
      containers:
        - name: {{ $role }}
          {{- include "synod.container" $ | nindent 10 }}
          {{- with $part.command }}
          command: {{ toJson . }}
          args: {{ concat $part.args (include "synod.hostOptions" (list $ $role) | trim | splitList " ") ($values.args | default list) | compact | toJson }}
          {{- end }}
          env: {{ toJson $env }}
          resources: {{ toJson $values.resources }}
          volumeMounts: {{ toJson $mounts }}
          ports:
            {{- range $port, $number := $part.ports }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
          {{- if not $part.headless }}
          {{- /* The Service forgets a pod a moment after its deletion. A connection to an address that is gone would hang. */}}
          lifecycle: {preStop: {exec: {command: [sleep, "3"]}}}
          {{- end }}
          {{- /* A migration or reindex may take a day. After that, only a process that does not respond at all is restarted. */}}
          startupProbe: {httpGet: {port: http, path: {{ $part.started | default "/health/live" }}}, periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 43200}
          livenessProbe: {httpGet: {port: http, path: /health/live}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6, terminationGracePeriodSeconds: 10}
          readinessProbe: {httpGet: {port: http, path: {{ $part.ready | default "/health/ready" | quote }}}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 2}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: spec, configMap: {name: {{ $.Release.Name }}-spec}}
        {{- if not $part.claims }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- with $part.tls }}
        - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 288}}
        {{- end }}
        - name: secrets
          {{- if $part.secrets }}
          secret:
            secretName: {{ quote $.Values.secret }}
            defaultMode: 288 # 0440
            items:
              {{- range $part.secrets }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
          {{- else }}
          emptyDir: {}
          {{- end }}
{{- if hasKey $part "spare" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {{ $labels }}}
  minAvailable: {{ sub $part.replicas $part.spare }}
{{- end }}
{{- end }}

{{- /* The options that accept the names of a part's Service and pods: (list $ NAME). */}}
{{- define "synod.hostOptions" }}
{{- $ := first . }}{{ $name := printf "%s-%s" $.Release.Name (last .) }}
{{- range $host := list $name (print "$(POD)." $name) }}
{{- range list "" ".NS" ".NS.svc" ".NS.svc.cluster.local" }} --allowed-host={{ $host }}{{ replace "NS" $.Release.Namespace . }}{{ end }}
{{- end }}
{{- range $.Values.allowedHosts | default list | compact }} --allowed-host={{ . }}{{ end }}
{{- end }}
