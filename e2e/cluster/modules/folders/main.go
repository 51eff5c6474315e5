// Provisions the volumes of the node that it runs on, as folders. They are like
// those of local-path, which starts two Pods for each one. With the
// parameter `movable`, the folder is on a disk that all nodes share.
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
	"path/filepath"
)

const (
	provisionerName = "etcd-operator.dev/folders"
	volumesFolder   = "/var/lib/volumes"
	disksFolder     = "/disks"
	detachedPrefix  = "detached.etcd-operator.dev/"
	volumesPath     = "/api/v1/persistentvolumes"
	hostnameLabel   = "kubernetes.io/hostname"
	provisionedBy   = "pv.kubernetes.io/provisioned-by"
)

type object = map[string]any

type metadata struct {
	Name, Namespace, UID, DeletionTimestamp string
	Labels, Annotations                     map[string]string
}

type claim struct {
	Metadata metadata
	Spec     struct {
		AccessModes                  []string
		Resources                    struct{ Requests map[string]string }
		StorageClassName, VolumeName string
	}
}

type volume struct {
	Metadata metadata
	Spec     struct {
		HostPath                      struct{ Path string }
		PersistentVolumeReclaimPolicy string
	}
	Status struct{ Phase string }
}

type provisioner struct {
	api  *client
	node string
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: folder-provisioner NODE KUBECONFIG")
	}
	api, err := newClient(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	p := provisioner{api, os.Args[1]}
	go watch(api, "/api/v1/persistentvolumeclaims", p.provision)
	watch(api, volumesPath, p.reclaim)
}

// provision creates the volume of an unbound claim that the scheduler has
// assigned to this node. Kubernetes then binds the two.
func (p provisioner) provision(c claim) error {
	if c.Spec.VolumeName != "" || c.Metadata.DeletionTimestamp != "" ||
		c.Metadata.Annotations["volume.kubernetes.io/storage-provisioner"] != provisionerName ||
		c.Metadata.Annotations["volume.kubernetes.io/selected-node"] != p.node {
		return nil
	}
	answer, err := p.api.call(http.MethodGet, "/apis/storage.k8s.io/v1/storageclasses/"+c.Spec.StorageClassName, nil, 0)
	if err != nil {
		return err
	}
	var class struct {
		ReclaimPolicy string
		Parameters    struct{ Movable string }
	}
	if err := json.Unmarshal(answer, &class); err != nil {
		return err
	}
	name := "pvc-" + c.Metadata.UID
	folder, nodes := volumesFolder, object{"key": hostnameLabel, "operator": "In", "values": []string{p.node}}
	if class.Parameters.Movable == "true" {
		folder, nodes = disksFolder, object{"key": detachedPrefix + name, "operator": "DoesNotExist"}
	}
	path := filepath.Join(folder, name+"_"+c.Metadata.Name)
	if err := os.MkdirAll(path, 0o755); err != nil {
		return err
	}
	// The kubelet doesn't apply a Pod's fsGroup to a hostPath.
	if err := os.Chmod(path, 0o777); err != nil {
		return err
	}
	term := object{"matchExpressions": []object{nodes}}
	body, err := json.Marshal(object{
		"metadata": object{
			"name":        name,
			"labels":      object{hostnameLabel: p.node},
			"annotations": object{provisionedBy: provisionerName},
		},
		"spec": object{
			"accessModes": c.Spec.AccessModes,
			"capacity":    c.Spec.Resources.Requests,
			"claimRef": object{
				"apiVersion": "v1", "kind": "PersistentVolumeClaim",
				"namespace": c.Metadata.Namespace, "name": c.Metadata.Name, "uid": c.Metadata.UID,
			},
			"hostPath":                      object{"path": path},
			"nodeAffinity":                  object{"required": object{"nodeSelectorTerms": []object{term}}},
			"persistentVolumeReclaimPolicy": class.ReclaimPolicy,
			"storageClassName":              c.Spec.StorageClassName,
		},
	})
	if err != nil {
		return err
	}
	_, err = p.api.call(http.MethodPost, volumesPath, body, http.StatusConflict)
	return err
}

// reclaim deletes a volume of this node, and its folder, once its claim is gone.
func (p provisioner) reclaim(v volume) error {
	if v.Status.Phase != "Released" || v.Spec.PersistentVolumeReclaimPolicy != "Delete" ||
		v.Metadata.Annotations[provisionedBy] != provisionerName || v.Metadata.Labels[hostnameLabel] != p.node {
		return nil
	}
	if err := os.RemoveAll(v.Spec.HostPath.Path); err != nil {
		return err
	}
	_, err := p.api.call(http.MethodDelete, volumesPath+"/"+v.Metadata.Name, nil, http.StatusNotFound)
	return err
}
