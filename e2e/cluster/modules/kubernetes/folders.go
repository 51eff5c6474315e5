package main

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/component-helpers/storage/volume"
	"k8s.io/klog/v2"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v10/controller"
)

const (
	provisionerName = "etcd-operator.dev/folders"
	volumesFolder   = "/var/lib/volumes"
)

// folders provisions the volumes of the node that it runs on. They are like
// those of local-path, which starts two Pods for each one.
type folders struct{ node string }

func newFolderProvisionerCommand() *cobra.Command {
	return &cobra.Command{
		Use:  "folder-provisioner NODE KUBECONFIG",
		Args: cobra.ExactArgs(2),
		RunE: func(command *cobra.Command, args []string) error {
			config, err := clientcmd.BuildConfigFromFlags("", args[1])
			if err != nil {
				return err
			}
			client, err := kubernetes.NewForConfig(config)
			if err != nil {
				return err
			}
			controller.NewProvisionController(
				klog.Background(), client, provisionerName, folders{args[0]}, controller.LeaderElection(false),
			).Run(command.Context())
			return nil
		},
	}
}

func (f folders) ShouldProvision(_ context.Context, claim *core.PersistentVolumeClaim) bool {
	return claim.Annotations[volume.AnnSelectedNode] == f.node
}

func (f folders) Provision(
	_ context.Context, options controller.ProvisionOptions,
) (*core.PersistentVolume, controller.ProvisioningState, error) {
	claim := options.PVC
	path := filepath.Join(volumesFolder, options.PVName+"_"+claim.Name)
	if err := os.MkdirAll(path, 0o755); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	// The kubelet doesn't apply a Pod's fsGroup to a hostPath.
	if err := os.Chmod(path, 0o777); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	thisNode := core.NodeSelectorTerm{MatchExpressions: []core.NodeSelectorRequirement{
		{Key: core.LabelHostname, Operator: core.NodeSelectorOpIn, Values: []string{f.node}},
	}}
	return &core.PersistentVolume{
		ObjectMeta: meta.ObjectMeta{Name: options.PVName, Labels: map[string]string{core.LabelHostname: f.node}},
		Spec: core.PersistentVolumeSpec{
			AccessModes:                   claim.Spec.AccessModes,
			Capacity:                      claim.Spec.Resources.Requests,
			PersistentVolumeReclaimPolicy: *options.StorageClass.ReclaimPolicy,
			PersistentVolumeSource:        core.PersistentVolumeSource{HostPath: &core.HostPathVolumeSource{Path: path}},
			NodeAffinity: &core.VolumeNodeAffinity{
				Required: &core.NodeSelector{NodeSelectorTerms: []core.NodeSelectorTerm{thisNode}},
			},
		},
	}, controller.ProvisioningFinished, nil
}

func (f folders) ShouldDelete(_ context.Context, released *core.PersistentVolume) bool {
	return released.Labels[core.LabelHostname] == f.node
}

func (folders) Delete(_ context.Context, released *core.PersistentVolume) error {
	return os.RemoveAll(released.Spec.HostPath.Path)
}
