apiVersion: v1
kind: Secret
metadata: {name: passwords}
stringData: {admin: $password}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: gitea}
data:
  app.ini: |
    [server]
    DISABLE_SSH = true
    OFFLINE_MODE = true
    [database]
    DB_TYPE = sqlite3
    PATH = /data/gitea.db
    [security]
    INSTALL_LOCK = true
    [cron.update_checker]
    ENABLED = false
  start.sh: |
    set -e
    [ -e /data/app.ini ] || cp /settings/app.ini /data/app.ini
    chmod u+w /data/app.ini
    exec gitea web --config /data/app.ini
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gitea}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: gitea}}
  template:
    metadata: {labels: {app: gitea}}
    spec:
      securityContext: {fsGroup: 1000}
      containers:
        - name: gitea
          image: example.org/application:1
          command: [sh, /settings/start.sh]
          ports: [{containerPort: 3000}]
          readinessProbe: {httpGet: {path: /api/healthz, port: 3000}, periodSeconds: 1, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /data}, {name: settings, mountPath: /settings}]
      volumes:
        - {name: settings, configMap: {name: gitea}}
        - {name: data, persistentVolumeClaim: {claimName: data}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: gitea}
spec:
  selector: {app: gitea}
  ports: [{port: 3000}]
