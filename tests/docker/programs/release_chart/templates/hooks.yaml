apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data
  annotations: {helm.sh/hook: pre-install, helm.sh/hook-weight: "-2"}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: migration
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  program.py: {{ .Files.Get "program.py" | quote }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate-{{ .Release.Revision }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {fsGroup: 65534}
      containers:
        - name: migrate
          image: sim/service
          command: [python3, /code/program.py, migrate]
          env:
            - {name: VERSION, value: "{{ .Values.version }}"}
            - {name: REVISION, value: "{{ .Release.Revision }}"}
            - {name: MIGRATION, value: "{{ .Values.migration }}"}
            {{- if .Values.hookNeedsSecret }}
            - {name: TOKEN, valueFrom: {secretKeyRef: {name: token, key: token}}}
            {{- end }}
          volumeMounts: [{name: code, mountPath: /code}, {name: data, mountPath: /data}]
      volumes:
        - {name: code, configMap: {name: migration}}
        - {name: data, persistentVolumeClaim: {claimName: data}}
