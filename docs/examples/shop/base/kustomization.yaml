apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
resources:
  - namespace.yaml
  - secrets.yaml
  - orders.yaml
  - shipping.yaml
  - mysql.yaml
  - rabbitmq.yaml
  - redis.yaml
configMapGenerator:
  - name: mysql-schema
    files: [schema.sql]
