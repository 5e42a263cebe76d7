apiVersion: apps/v1
kind: Deployment
metadata:
  name: rabbitmq
spec:
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: rabbitmq}
  template:
    metadata:
      labels: {app: rabbitmq}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, fsGroup: 999}
      containers:
        - name: rabbitmq
          image: rabbitmq:3.12-management
          ports:
            - {name: amqp, containerPort: 5672}
          env:
            - {name: RABBITMQ_DEFAULT_USER, value: shop}
            - name: RABBITMQ_DEFAULT_PASS
              valueFrom:
                secretKeyRef: {name: passwords, key: rabbitmq}
          readinessProbe:
            tcpSocket: {port: amqp}
            periodSeconds: 1
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 512Mi}
          volumeMounts:
            - name: data
              mountPath: /var/lib/rabbitmq/mnesia  # not its parent: fsGroup would open up the Erlang cookie
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: rabbitmq}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: rabbitmq
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 5Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: rabbitmq
spec:
  selector: {app: rabbitmq}
  ports:
    - {name: amqp, port: 5672}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rabbitmq
spec:
  podSelector:
    matchLabels: {app: rabbitmq}
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: orders}
        - podSelector:
            matchLabels: {app: shipping}
      ports:
        - port: 5672
