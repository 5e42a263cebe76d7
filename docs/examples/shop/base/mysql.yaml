apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mysql
spec:
  serviceName: mysql
  selector:
    matchLabels: {app: mysql}
  template:
    metadata:
      labels: {app: mysql}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, fsGroup: 999}
      containers:
        - name: mysql
          image: mysql:8.0
          ports:
            - {name: mysql, containerPort: 3306}
          env:
            - {name: MYSQL_DATABASE, value: shop}
            - {name: MYSQL_USER, value: shop}
            - name: MYSQL_PASSWORD
              valueFrom:
                secretKeyRef: {name: passwords, key: mysql}
            - name: MYSQL_ROOT_PASSWORD
              valueFrom:
                secretKeyRef: {name: passwords, key: mysql-root}
          readinessProbe:
            tcpSocket: {port: mysql}
            periodSeconds: 1
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          volumeMounts:
            - name: data
              mountPath: /var/lib/mysql-data
            - name: schema
              mountPath: /docker-entrypoint-initdb.d
      volumes:
        - name: schema
          configMap: {name: mysql-schema}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: mysql
spec:
  clusterIP: None
  selector: {app: mysql}
  ports:
    - {name: mysql, port: 3306}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mysql
spec:
  podSelector:
    matchLabels: {app: mysql}
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: orders}
        - podSelector:
            matchLabels: {app: shipping}
      ports:
        - port: 3306
