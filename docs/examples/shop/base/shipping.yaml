apiVersion: apps/v1
kind: Deployment
metadata:
  name: shipping
spec:
  selector:
    matchLabels: {app: shipping}
  template:
    metadata:
      labels: {app: shipping}
    spec:
      securityContext: {runAsNonRoot: true}
      containers:
        - name: shipping
          image: example.org/shop/orders:1.0.0
          command: [python3, shipping.py]
          env:
            - {name: AUTO_ACK, value: "true"}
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
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 64Mi}
