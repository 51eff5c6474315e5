# Lets a kubelet read a claim or a Secret before the Node authorizer has learned of the Pod that uses it. On a busy machine the kubelet
# wins that race, the mount fails, and the member is reported as blocked until the next attempt.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: local-cluster:nodes
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node"}
subjects:
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
