# An application with its own etcd user, which can only access keys under /shop/.
# The Pod waits for the user's Secret, writes one key, and exits. See docs/guides/connect.md for other clients.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: orders}
spec:
  replicas: 3
  version: 3.6.18
  auth: {enabled: true, defaultClient: None}
---
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdUser
metadata: {name: shop}
spec:
  clusterName: orders
  permissions: [{prefix: /shop/, access: ReadWrite}]
---
apiVersion: v1
kind: Pod
metadata:
  name: shop
  labels: {app: shop}
spec:
  restartPolicy: OnFailure   # the Pod may start before the cluster is available
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: etcdctl
      image: gcr.io/etcd-development/etcd:v3.6.18
      command: [etcdctl, --cacert=ca.crt, --cert=tls.crt, --key=tls.key, put, /shop/greeting, hello]
      workingDir: /var/run/secrets/etcd
      env:
        - name: ETCDCTL_ENDPOINTS
          valueFrom: {secretKeyRef: {name: shop-etcd-user, key: endpoints}}
      volumeMounts: [{name: etcd, mountPath: /var/run/secrets/etcd, readOnly: true}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
  volumes:
    - {name: etcd, secret: {secretName: shop-etcd-user}}
