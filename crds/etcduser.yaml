# The API of an EtcdUser. docs/reference/etcduser.md describes it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdusers.etcd-operator.dev
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: etcd-operator.dev
  scope: Namespaced
  names:
    kind: EtcdUser
    listKind: EtcdUserList
    plural: etcdusers
    singular: etcduser
    categories: [etcd-operator]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      selectableFields:
        - jsonPath: .spec.clusterName
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterName}
        - {name: Method, type: string, jsonPath: .spec.method}
        - {name: Secret, type: string, jsonPath: .status.secretName}
        - {name: State, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
      schema:
        openAPIV3Schema:
          description: |-
            EtcdUser gives an application its own etcd user with access to specific key prefixes. The operator writes
            the credentials to the Secret NAME-etcd-user. Deleting the EtcdUser revokes the credentials but doesn't
            delete any keys.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: size(self.metadata.name) <= 52
              message: "the name may have at most 52 characters, because certificates include it: use a shorter one"
            - rule: "!has(self.spec.passwordSecretName) || self.spec.passwordSecretName != self.metadata.name + '-etcd-user'"
              fieldPath: .spec.passwordSecretName
              message: "the operator writes the Secret with this name: put the password into a Secret with another name"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The user's cluster, authentication method and permissions.
              type: object
              required: [clusterName]
              x-kubernetes-validations:
                - rule: >-
                    (has(self.root) && self.root) !=
                    (has(self.permissions) && size(self.permissions) > 0 || has(self.readAllKeys) && self.readAllKeys)
                  message: >-
                    set either permissions, such as [{prefix: /app/, access: ReadWrite}], or root: true. readAllKeys:
                    true works alone or with permissions
                - rule: "!has(self.passwordSecretName) || self.method == 'Password'"
                  fieldPath: .passwordSecretName
                  message: "a user with a certificate has no password: set method: Password, or remove the field"
              properties:
                clusterName:
                  description: The name of an EtcdCluster in the same namespace. The cluster must have spec.auth set.
                  type: string
                  minLength: 1
                  maxLength: 52
                  x-kubernetes-validations:
                    - rule: self.matches('^[a-z0-9-]+$')
                      message: use the name of an EtcdCluster in this namespace, in lower case and without the namespace
                    - rule: self == oldSelf
                      message: "clusterName can't be changed: create another EtcdUser for the other cluster"
                method:
                  description: |-
                    How the application authenticates. Clients that use etcd's HTTP gateway, such as Patroni and APISIX,
                    need Password. Changing the method rotates the credentials.
                  type: string
                  default: Certificate
                  enum: [Certificate, Password]
                passwordSecretName:
                  description: |-
                    The name of a Secret in the same namespace that contains your own password under the key "password".
                    Set the Secret's etcd-operator.dev/password-for label to the name of this EtcdUser. By default, the
                    operator generates a random password.
                  type: string
                  maxLength: 253
                  x-kubernetes-validations:
                    - rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: use the name of a Secret in this namespace, in lower case and without the namespace
                permissions:
                  description: The key prefixes that the user may access.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [prefix]
                  items:
                    type: object
                    required: [prefix, access]
                    properties:
                      prefix:
                        description: |-
                          Matches all keys that start with this text. End the prefix with a slash, because /a also
                          matches /ab.
                        type: string
                        maxLength: 512
                        x-kubernetes-validations:
                          - rule: size(self) > 0
                            message: >-
                              an empty prefix would allow all keys: use one such as /app/, readAllKeys: true, or
                              root: true
                          - rule: "!self.endsWith('*')"
                            message: "a prefix has no wildcards, and includes all keys below it: use /app/ for /app/*"
                      access:
                        description: The level of access. Read also allows watches.
                        type: string
                        enum: [Read, ReadWrite]
                readAllKeys:
                  description: |-
                    Allows reading and watching all keys. Use permissions to add write access to specific prefixes.
                  type: boolean
                root:
                  description: Grants full access, including compaction, snapshots, and changes to members and users.
                  type: boolean
            status:
              description: The most recently observed state of the user.
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                secretName: {type: string, description: The name of the Secret that contains the endpoint and credentials.}
                username: {type: string, description: The name of the etcd user in the Secret.}
                rotated: {type: string, description: The last value of the etcd-operator.dev/rotate annotation for which the credentials were rotated.}
                warnings:
                  description: Permissions that may allow more than you intend.
                  type: array
                  items:
                    type: object
                    required: [reason, message]
                    properties:
                      reason: {type: string}
                      message: {type: string}
                conditions:
                  description: The Ready condition, which you can use with kubectl wait.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", "Unknown"]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
