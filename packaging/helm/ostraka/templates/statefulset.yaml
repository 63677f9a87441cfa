{{- $name := include "ostraka.name" . }}
{{- $auth := required "set auth.secretName to a Secret with the keys password and peer-secret" .Values.auth.secretName }}
{{- $image := required "set image.repository to an image built from the Containerfile" .Values.image.repository }}
{{- $tls := .Values.tls.secretName }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "ostraka.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # No pod is ready without a majority, so pods cannot wait for each other to start.
  podManagementPolicy: Parallel
  # In a rolling update, a pod catches up before the next one stops. Older Kubernetes releases
  # ignore this under the Parallel policy.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "ostraka.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ostraka.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # A Service named `ostraka` would add OSTRAKA_* variables.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . | quote }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.requireDistinctNodes }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "ostraka.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "ostraka.selector" . | nindent 14 }}
      containers:
        - name: ostraka
          image: {{ printf "%s:%s" $image (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # The shell leaves out the zone if Kubernetes has not given the pod one.
          command:
            - sh
            - -c
            - exec ostraka server --label="host=$NODE_NAME${ZONE:+,zone=$ZONE}" "$@"
            - ostraka
          args:
            - --name=$(POD_NAME)
            - --discover=$(SEEDS)
            - --data-dir=/data
            - --peer=0.0.0.0:7379
            - --requirepass-file=/etc/ostraka/auth/password
            - --peer-secret=/etc/ostraka/auth/peer-secret
            {{- if $tls }}
            # The plaintext ports keep their loopback defaults, for `kubectl exec`.
            - --redis-tls=0.0.0.0:6380
            - --http-tls=0.0.0.0:8380
            - --peer-tls=on
            - --tls-ca-cert-file=/etc/ostraka/tls/ca.crt
            - --tls-cert-file=/etc/ostraka/tls/$(POD_NAME).crt
            - --tls-key-file=/etc/ostraka/tls/$(POD_NAME).key
            # The kubelet's probes have no certificate. Clients log in with the password.
            - --tls-auth-clients=no
            {{- else }}
            - --redis=0.0.0.0:6379
            - --http=0.0.0.0:8379
            {{- end }}
            {{- /* Without a limit, `auto` would follow the memory of the whole machine. */}}
            {{- if dig "limits" "memory" "" (.Values.resources | default dict) }}
            {{- range list "--cache-mb" "--block-cache-mb" }}
            {{- if not (contains . (join " " $.Values.extraArgs)) }}
            - {{ . }}=auto
            {{- end }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: SEEDS
              valueFrom: {configMapKeyRef: {name: {{ $name }}-seeds, key: seeds}}
            # For the command-line tool under `kubectl exec`.
            - name: OSTRAKA_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $auth | quote }}, key: password}}
          ports:
            - {name: peer, containerPort: 7379}
            - {name: redis, containerPort: {{ if $tls }}6380{{ else }}6379{{ end }}}
            - {name: http, containerPort: {{ if $tls }}8380{{ else }}8379{{ end }}}
          # HTTP opens after discovery and log replay. A restart would speed up neither.
          startupProbe:
            httpGet:
              path: /health
              {{- include "ostraka.probe" . | nindent 14 }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          # Independent of the quorum: restarting the survivors would not bring it back.
          livenessProbe:
            httpGet:
              path: /health
              {{- include "ostraka.probe" . | nindent 14 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /ready
              {{- include "ostraka.probe" . | nindent 14 }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: auth, mountPath: /etc/ostraka/auth, readOnly: true}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/ostraka/tls, readOnly: true}
            {{- end }}
      volumes:
        - name: auth
          secret: {secretName: {{ $auth | quote }}, defaultMode: 288} # 0440
        {{- if $tls }}
        - name: tls
          secret: {secretName: {{ $tls | quote }}, defaultMode: 288}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
