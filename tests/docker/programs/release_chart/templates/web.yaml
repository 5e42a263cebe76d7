{{- $earlier := lookup "v1" "Secret" .Release.Namespace "session" }}
apiVersion: v1
kind: Secret
metadata: {name: session}
data:
  key: {{ if $earlier }}{{ $earlier.data.key }}{{ else }}{{ randAlphaNum 24 | b64enc }}{{ end }}
{{- if .Values.hookNeedsSecret }}
---
apiVersion: v1
kind: Secret
metadata: {name: token}
stringData: {token: opens-nothing-52d9}
{{- end }}
{{- if .Values.hasArchive }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: archive}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: code}
data:
  program.py: {{ .Files.Get "program.py" | quote }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {GREETING: "{{ .Values.greeting }} 🛒"}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: closed}
spec: {podSelector: {}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {}}]}]}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels:
    app: orders
    app: web # many charts repeat a label
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
      {{- if .Values.checksum }}
      annotations: {checksum/settings: "{{ sha256sum .Values.greeting }}"}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {fsGroup: 65534}
      containers:
        - name: web
          image: sim/service
          command: [python3, /code/program.py, serve]
          envFrom: [{configMapRef: {name: settings}}]
          env:
            - {name: VERSION, value: "{{ .Values.version }}"}
            - {name: BUSY_MS, value: "{{ .Values.busyMs }}"}
            - {name: SESSION_KEY, valueFrom: {secretKeyRef: {name: session, key: key}}}
            {{- if .Values.repeatsVariable }}
            - {name: BUSY_MS, value: "0"}
            {{- end }}
          ports: [{containerPort: 8080}]
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1, timeoutSeconds: 5}
          volumeMounts: [{name: code, mountPath: /code}, {name: data, mountPath: /data}]
      volumes:
        - {name: code, configMap: {name: code}}
        - {name: data, persistentVolumeClaim: {claimName: data}}
{{- range ternary (list "web" "admin") (list "web") .Values.hasAdminService }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ . }}}
spec: {selector: {app: web}, ports: [{port: 8080}]}
{{- end }}
