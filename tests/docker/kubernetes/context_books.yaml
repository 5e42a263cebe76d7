# A namespace with data that its team wants to keep, although only some of it is on PVCs.
apiVersion: v1
kind: Namespace
metadata: {name: books}
---
apiVersion: v1
kind: Secret
metadata: {name: accounts, namespace: books}
stringData: {password: opens-nothing-77b1}
---
# Survives a crash, and not the end of its pod.
apiVersion: apps/v1
kind: Deployment
metadata: {name: database, namespace: books}
spec:
  selector: {matchLabels: {app: database}}
  template:
    metadata: {labels: {app: database}}
    spec:
      containers:
        - name: mysql
          image: mysql:8.0
          env: [{name: MYSQL_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: password}}}]
          ports: [{containerPort: 3306}]
          readinessProbe: {tcpSocket: {port: 3306}, periodSeconds: 2}
          volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
      volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: database, namespace: books}
spec: {selector: {app: database}, ports: [{port: 3306}]}
---
# Survives neither: its files are in the container's own layer.
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache, namespace: books}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      containers:
        - name: redis
          image: redis:7-alpine
          args: [redis-server, --appendonly, "yes"]
          ports: [{containerPort: 6379}]
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 2}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker, namespace: books}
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
            - {name: RABBITMQ_DEFAULT_USER, value: books}
            - {name: RABBITMQ_DEFAULT_PASS, valueFrom: {secretKeyRef: {name: accounts, key: password}}}
          ports: [{containerPort: 5672}]
          readinessProbe: {tcpSocket: {port: 5672}, periodSeconds: 2}
          volumeMounts: [{name: data, mountPath: /var/lib/rabbitmq}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: broker, namespace: books}
spec: {selector: {app: broker}, ports: [{port: 5672}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: files, namespace: books}
spec:
  serviceName: files
  selector: {matchLabels: {app: files}}
  template:
    metadata: {labels: {app: files}}
    spec:
      containers:
        - name: minio
          image: minio/minio
          args: [server, /data]
          env:
            - {name: MINIO_ROOT_USER, value: books}
            - {name: MINIO_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: accounts, key: password}}}
          ports: [{containerPort: 9000}]
          readinessProbe: {httpGet: {path: /minio/health/ready, port: 9000}, periodSeconds: 2, timeoutSeconds: 10}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: files, namespace: books}
spec: {selector: {app: files}, ports: [{port: 9000}]}
---
# A program that sim does not know, with files on an emptyDir.
apiVersion: apps/v1
kind: Deployment
metadata: {name: drafts, namespace: books}
spec:
  selector: {matchLabels: {app: drafts}}
  template:
    metadata: {labels: {app: drafts}}
    spec:
      containers: [{name: drafts, image: sim/stand-in, volumeMounts: [{name: drafts, mountPath: /drafts}]}]
      volumes: [{name: drafts, emptyDir: {}}]
---
# Its PDB allows no disruption.
apiVersion: apps/v1
kind: Deployment
metadata: {name: mailer, namespace: books}
spec:
  selector: {matchLabels: {app: mailer}}
  template:
    metadata: {labels: {app: mailer}}
    spec: {containers: [{name: mailer, image: sim/stand-in}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: mailer, namespace: books}
spec: {minAvailable: 1, selector: {matchLabels: {app: mailer}}}
---
# Its label is on the controller alone.
apiVersion: apps/v1
kind: Deployment
metadata: {name: payroll, namespace: books, labels: {sim.local/drills: never}}
spec:
  selector: {matchLabels: {app: payroll}}
  template:
    metadata: {labels: {app: payroll}}
    spec: {containers: [{name: payroll, image: sim/stand-in}]}
