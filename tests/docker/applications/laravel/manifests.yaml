apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {MYSQL_ROOT_PASSWORD: $password, DATABASE_URL: "mysql://root:$password@db/shop"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: schema}
data:
  schema.sql: |
    CREATE TABLE orders (id SERIAL, note VARCHAR(99));
    CREATE TABLE parcels (note VARCHAR(99) PRIMARY KEY);
    CREATE TABLE jobs (id SERIAL, queue VARCHAR(99), payload TEXT, attempts INT, reserved_at INT, available_at INT, created_at INT);
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: example.org/application:1
          envFrom: [{secretRef: {name: db}}]
          command: [sh, -c, "trap exit TERM; php -S 0.0.0.0:8000 shop.php & wait"]
          ports: [{containerPort: 8000}]
          readinessProbe: {tcpSocket: {port: 8000}, periodSeconds: 1}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8000}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      containers:
        - name: worker
          image: example.org/application:1
          envFrom: [{secretRef: {name: db}}]
          command: [php, shop.php, "queue:work", --tries=3, --sleep=0.2]
          env: [{name: DELETE_FIRST, value: "false"}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      volumes: [{name: schema, configMap: {name: schema}}]
      containers:
        - name: mysql
          image: mysql:8.0
          env:
            - {name: MYSQL_DATABASE, value: shop}
            - {name: MYSQL_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: MYSQL_ROOT_PASSWORD}}}
          readinessProbe: {tcpSocket: {port: 3306}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /var/lib/mysql}, {name: schema, mountPath: /docker-entrypoint-initdb.d}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 3306}]
