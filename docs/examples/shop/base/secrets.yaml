# No password is in these files: External Secrets fetches them from Vault. On its own cluster, sim generates them.
apiVersion: external-secrets.io/v1
kind: SecretStore
metadata:
  name: vault
spec:
  provider:
    vault:
      server: https://vault.example.org
      path: secret
      auth:
        kubernetes: {mountPath: kubernetes, role: shop}
---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: passwords
spec:
  secretStoreRef: {kind: SecretStore, name: vault}
  data:
    - secretKey: mysql
      remoteRef: {key: shop, property: mysql}
    - secretKey: mysql-root
      remoteRef: {key: shop, property: mysql-root}
    - secretKey: rabbitmq
      remoteRef: {key: shop, property: rabbitmq}
    - secretKey: redis
      remoteRef: {key: shop, property: redis}
