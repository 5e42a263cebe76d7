# The shop with the four changes that "sim verify --fix" makes, and the one that is yours.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  # MySQL writes to /var/lib/mysql, so the volume belongs there.
  - target: {kind: StatefulSet, name: mysql}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/volumeMounts/0/mountPath
        value: /var/lib/mysql
  # RabbitMQ keeps its data under its host name, and each new pod of a Deployment has another.
  - target: {kind: Deployment, name: rabbitmq}
    patch: |
      - op: add
        path: /spec/template/spec/hostname
        value: rabbitmq
  # /health asks Redis. Restarting the application does not bring Redis back.
  - target: {kind: Deployment, name: orders}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/livenessProbe
        value: {tcpSocket: {port: http}, periodSeconds: 2, timeoutSeconds: 2}
  # Redis does not know its container's memory limit, and evicts only at maxmemory.
  - target: {kind: Deployment, name: redis}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/args
        value: [--requirepass, $(REDIS_PASSWORD), --save, "", --maxmemory-policy, allkeys-lru, --maxmemory, 76mb]
  # The broker forgets an order as soon as it has sent it, and the worker has it only in its memory.
  - target: {kind: Deployment, name: shipping}
    patch: |
      - op: remove
        path: /spec/template/spec/containers/0/env/0
