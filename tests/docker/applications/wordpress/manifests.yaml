apiVersion: v1
kind: Secret
metadata: {name: passwords}
stringData: {db: $password, admin: $password}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: blog}
spec:
  selector: {matchLabels: {app: blog}}
  template:
    metadata: {labels: {app: blog}}
    spec:
      containers:
        - name: wordpress
          image: example.org/application:1
          env:
            - {name: DB_HOST, value: db}
            - {name: DB_PASSWORD, valueFrom: {secretKeyRef: {name: passwords, key: db}}}
          ports: [{containerPort: 80}]
          readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: blog}
spec:
  selector: {app: blog}
  ports: [{port: 80}]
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
      containers:
        - name: mysql
          image: mysql:8.0
          env:
            - {name: MYSQL_DATABASE, value: blog}
            - {name: MYSQL_USER, value: blog}
            - {name: MYSQL_PASSWORD, valueFrom: {secretKeyRef: {name: passwords, key: db}}}
            - {name: MYSQL_RANDOM_ROOT_PASSWORD, value: "yes"}
          readinessProbe: {tcpSocket: {port: 3306}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 3306}]
