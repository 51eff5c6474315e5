// Answers as the members of many etcd clusters, for the benchmark `fleet`.
module etcd-operator.dev/e2e/members

go 1.25.0
