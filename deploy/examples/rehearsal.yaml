# Rehearses the loss of a region every night (docs/guides/move.md). Apply it to a namespace of its own.
apiVersion: v1
kind: ServiceAccount
metadata: {name: rehearsal}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rehearsal}
rules:
  - {apiGroups: [etcd-operator.dev], resources: [etcdclusters, etcdusers], verbs: [get, list, watch, create, delete]}
  - {apiGroups: [""], resources: [pods, secrets], verbs: [get, list, watch, create, delete]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: rehearsal}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rehearsal}
subjects: [{kind: ServiceAccount, name: rehearsal}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rehearsal}
data:
  # It has no spec.backup, so it never writes to the store.
  cluster.yaml: |
    apiVersion: etcd-operator.dev/v1alpha1
    kind: EtcdCluster
    metadata: {name: orders, labels: {rehearsal: "true"}}
    spec:
      replicas: 1
      version: 3.6.18
      storage: {whenDeleted: Delete}
      auth: {enabled: true}
      bootstrap:
        takeOver: [orders-client-ca, cart-etcd-user]
        restore:
          identitySecretName: backup-key
          target: {storeName: prod, path: shop/orders, latest: true}
    ---
    apiVersion: etcd-operator.dev/v1alpha1
    kind: EtcdUser
    metadata: {name: cart, labels: {rehearsal: "true"}}
    spec:
      clusterName: orders
      permissions: [{prefix: /cart/, access: Read}]
  login.yaml: |
    apiVersion: v1
    kind: Pod
    metadata: {name: login, labels: {rehearsal: "true"}}
    spec:
      restartPolicy: OnFailure
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: etcdctl
          image: gcr.io/etcd-development/etcd:v3.6.18
          command: [etcdctl, get, /cart/, --prefix, --keys-only, --limit=1]
          args: ["--endpoints=https://orders:2379", --cacert=/etcd/ca.crt, --cert=/etcd/tls.crt, --key=/etcd/tls.key]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: etcd, mountPath: /etcd}]
      volumes: [{name: etcd, secret: {secretName: cart-etcd-user}}]
  run.sh: |
    set -eu
    fail() { echo "FAILED: $*"; exit 1; }
    status() { kubectl get etcd orders -o "jsonpath={.status.$1}"; }
    clean_up() {
      kubectl delete pods,etcdclusters,etcdusers -l rehearsal=true --cascade=foreground
      kubectl delete -f /export/secrets.yaml --ignore-not-found
    }

    real=$(kubectl get etcdclusters -l '!rehearsal' -o name)
    [ -z "$real" ] || fail "this namespace has $real, whose Secrets must not be deleted"
    clean_up
    trap clean_up EXIT

    oldest=$(date -u -d "@$(($(date +%s) - MAX_AGE_SECONDS))" +%Y-%m-%dT%H:%M:%S)
    kubectl create -f /export/secrets.yaml -f /rehearsal/cluster.yaml
    kubectl wait etcd/orders --for=condition=Available --timeout=30m || fail "$(status plan.message)"

    restored=$(status restore.target.time)
    [ "$restored" \> "$oldest" ] || fail "the change stream ends at ${restored:-an unknown time}"
    for user in $(status auth.revoked | grep -o '"cart-[a-z0-9]*"' | grep -o '[^"]*'); do
      grep -q "$user" /export/secrets.yaml || fail "cart has credentials that the export lacks"
    done

    kubectl create -f /rehearsal/login.yaml
    kubectl wait pod/login --for='jsonpath={.status.phase}=Succeeded' --timeout=5m || fail "$(kubectl logs login)"
    kubectl logs login | grep '^/cart/' || fail "cart finds no keys"
    echo "PASSED: restored the writes up to $restored"
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: rehearsal}
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 3600
      template:
        spec:
          serviceAccountName: rehearsal
          restartPolicy: Never
          securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: rehearsal
              image: registry.example.com/kubectl:1  # any image with kubectl, sh, date and grep
              command: [sh, /rehearsal/run.sh]
              env: [{name: MAX_AGE_SECONDS, value: "900"}]
              securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
              volumeMounts: [{name: rehearsal, mountPath: /rehearsal}, {name: export, mountPath: /export}]
          volumes:
            - {name: rehearsal, configMap: {name: rehearsal}}
            - {name: export, secret: {secretName: orders-export}}
