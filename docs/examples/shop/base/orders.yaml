apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 2
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
    spec:
      securityContext: {runAsNonRoot: true}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: orders}
      containers:
        - name: orders
          image: example.org/shop/orders:1.0.0
          ports:
            - {name: http, containerPort: 8000}
          env:
            - {name: DB_HOST, value: mysql}
            - {name: DB_NAME, value: shop}
            - {name: DB_USER, value: shop}
            - name: DB_PASSWORD
              valueFrom:
                secretKeyRef: {name: passwords, key: mysql}
            - {name: RABBITMQ_HOST, value: rabbitmq}
            - {name: RABBITMQ_USER, value: shop}
            - name: RABBITMQ_PASSWORD
              valueFrom:
                secretKeyRef: {name: passwords, key: rabbitmq}
            - {name: REDIS_HOST, value: redis}
            - name: REDIS_PASSWORD
              valueFrom:
                secretKeyRef: {name: passwords, key: redis}
          startupProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 120
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 128Mi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orders
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: orders}
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: {app: orders}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: orders
spec:
  rules:
    - host: shop.example.org
      http:
        paths:
          - path: /orders
            pathType: Prefix
            backend:
              service:
                name: orders
                port: {name: http}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: orders
spec:
  podSelector:
    matchLabels: {app: orders}
  ingress:
    - ports:
        - port: 8000
