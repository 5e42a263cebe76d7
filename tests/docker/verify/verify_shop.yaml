# A small shop with one defect of each kind that only a cluster shows. tests/docker/verify/test_verify.py says what is found.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: Secret
metadata: {name: accounts, namespace: shop}
stringData: {password: opens-nothing-51c7}
---
# Loses its keys: nothing is written to disk.
apiVersion: apps/v1
kind: Deployment
metadata: {name: sessions, namespace: shop}
spec:
  selector: {matchLabels: {app: sessions}}
  template:
    metadata: {labels: {app: sessions}}
    spec:
      containers:
        - name: redis
          image: redis:7-alpine
          args: [redis-server, --requirepass, $(PASSWORD)]
          env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: password}}}]
          ports: [{containerPort: 6379}]
---
apiVersion: v1
kind: Service
metadata: {name: sessions, namespace: shop}
spec: {selector: {app: sessions}, ports: [{port: 6379}]}
---
# Keeps its messages.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker, namespace: shop}
spec:
  serviceName: broker
  selector: {matchLabels: {app: broker}}
  template:
    metadata: {labels: {app: broker}}
    spec:
      containers:
        - name: rabbitmq
          image: rabbitmq:3.12-management
          env:
            - {name: RABBITMQ_DEFAULT_USER, value: shop}
            - {name: RABBITMQ_DEFAULT_PASS, valueFrom: {secretKeyRef: {name: accounts, key: password}}}
          ports: [{containerPort: 5672}]
          readinessProbe: {tcpSocket: {port: 5672}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /var/lib/rabbitmq}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: fast-ssd, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: broker, namespace: shop}
spec: {selector: {app: broker}, ports: [{port: 5672}]}
---
# Survives a crash, and loses its rows with its pod.
apiVersion: apps/v1
kind: Deployment
metadata: {name: database, namespace: shop}
spec:
  selector: {matchLabels: {app: database}}
  template:
    metadata: {labels: {app: database}}
    spec:
      containers:
        - name: mysql
          image: mysql:8.0
          env:
            - {name: MYSQL_DATABASE, value: shop}
            - {name: MYSQL_USER, value: shop}
            - {name: MYSQL_PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: password}}}
            - {name: MYSQL_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: password}}}
          ports: [{containerPort: 3306}]
          volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
      volumes:
        - {name: data, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata: {name: database, namespace: shop}
spec: {selector: {app: database}, ports: [{port: 3306}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: database, namespace: shop}
spec:
  podSelector: {matchLabels: {app: database}}
  ingress: [{from: [{podSelector: {matchLabels: {app: orders}}}]}]
---
# Two pods and no budget. The policy keeps it from the database, and there is no Service called search.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: registry.invalid/shop/web:1
          env:
            - {name: DB_HOST, value: database}
            - {name: SEARCH_URL, value: "http://search:9200"}
            - {name: REDIS_HOST, value: sessions.shop}
          ports: [{containerPort: 8000}]
          readinessProbe: {httpGet: {path: /, port: 8000}, initialDelaySeconds: 2, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec:
  selector: {app: web}
  ports:
    - {name: http, port: 80, targetPort: 8000}
    - {name: admin, port: 81, targetPort: 8001}
---
# Has no defect, and a program that really answers.
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      terminationGracePeriodSeconds: 4
      containers:
        - name: orders
          lifecycle: {preStop: {sleep: {seconds: 3}}}
          image: sim/service
          # http.server's own backlog of 5 overflows while other pods start, and each dropped SYN is a second of downtime.
          command:
            - python3
            - -Sc
            - |
              import http.server as http, os
              os.chdir("/tmp")
              http.ThreadingHTTPServer.request_queue_size = 512
              http.ThreadingHTTPServer(("", 8000), http.SimpleHTTPRequestHandler).serve_forever()
          resources: {requests: {cpu: 100m}}
          env: [{name: DB_HOST, value: database}]
          ports: [{containerPort: 8000}]
          readinessProbe: {tcpSocket: {port: 8000}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: orders, namespace: shop}
spec: {selector: {app: orders}, ports: [{port: 80, targetPort: 8000}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: orders, namespace: shop}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: orders}}}
---
# Its budget allows no eviction.
apiVersion: apps/v1
kind: Deployment
metadata: {name: mailer, namespace: shop}
spec:
  selector: {matchLabels: {app: mailer}}
  template:
    metadata: {labels: {app: mailer}}
    spec: {containers: [{name: mailer, image: registry.invalid/shop/mailer:1}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: mailer, namespace: shop}
spec: {minAvailable: 1, selector: {matchLabels: {app: mailer}}}
---
# In a rollout, the new pod waits for the old one's volume.
apiVersion: apps/v1
kind: Deployment
metadata: {name: uploads, namespace: shop}
spec:
  selector: {matchLabels: {app: uploads}}
  template:
    metadata: {labels: {app: uploads}}
    spec:
      containers:
        - {name: uploads, image: registry.invalid/shop/uploads:1, volumeMounts: [{name: files, mountPath: /files}]}
      volumes: [{name: files, persistentVolumeClaim: {claimName: uploads}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: uploads, namespace: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
# Prints the password, and fails.
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: shop}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: sim/service
          command: [sh, -c, 'echo "cannot log in with $PASSWORD"; exit 3']
          env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: password}}}]
