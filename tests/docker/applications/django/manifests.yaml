apiVersion: v1
kind: Secret
metadata: {name: office}
stringData: {SECRET_KEY: key-$password, DJANGO_SUPERUSER_PASSWORD: $password}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      securityContext: {fsGroup: 65534}
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
        - name: web
          image: example.org/application:1
          command: [sh, -c, "python3 manage.py migrate && exec gunicorn --preload --bind :8000 office.wsgi"]
          envFrom: [{secretRef: {name: office}}]
          ports: [{containerPort: 8000}]
          readinessProbe: {tcpSocket: {port: 8000}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8000}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  tls: [{hosts: [office.example.org]}]
  rules:
    - host: office.example.org
      http: {paths: [{path: /admin/, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
