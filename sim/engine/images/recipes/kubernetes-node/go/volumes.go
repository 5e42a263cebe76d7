package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

const (
	driverName = "volumes.sim.local"
	// Every node has the same folder here, with a folder for each volume.
	disks = "/disks"
	// The kubelet's pause between two attempts doubles, so an attempt waits for a pod that is about to end.
	lockPatience = 20 * time.Second
)

// driver is a CSI node plug-in that stands in for a cloud's disks: a volume follows its pod to any node, and a
// ReadWriteOnce one is open on one node at a time. That node holds a file lock, which a loss of power releases.
type driver struct {
	csi.UnimplementedIdentityServer
	csi.UnimplementedNodeServer
	socket, node string
	locks        sync.Map // volume → *os.File
}

// serveVolumes takes the path of its socket in the kubelet's plug-in registry.
func serveVolumes(arguments []string) {
	plugin, server := &driver{socket: arguments[0], node: must(os.Hostname())}, grpc.NewServer()
	csi.RegisterIdentityServer(server, plugin)
	csi.RegisterNodeServer(server, plugin)
	registration.RegisterRegistrationServer(server, plugin)
	check(os.RemoveAll(plugin.socket))
	check(server.Serve(must(net.Listen("unix", plugin.socket))))
}

func (d *driver) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{
		Type: registration.CSIPlugin, Name: driverName, Endpoint: d.socket, SupportedVersions: []string{"1.0.0"}}, nil
}

func (d *driver) NotifyRegistrationStatus(
	_ context.Context, result *registration.RegistrationStatus,
) (*registration.RegistrationStatusResponse, error) {
	if !result.PluginRegistered {
		check(errors.New(result.Error)) // the node starts it again
	}
	return &registration.RegistrationStatusResponse{}, nil
}

func (d *driver) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: d.node}, nil
}

func (d *driver) NodeGetCapabilities(
	context.Context, *csi.NodeGetCapabilitiesRequest,
) (*csi.NodeGetCapabilitiesResponse, error) {
	staging := &csi.NodeServiceCapability_RPC{Type: csi.NodeServiceCapability_RPC_STAGE_UNSTAGE_VOLUME}
	capability := &csi.NodeServiceCapability{Type: &csi.NodeServiceCapability_Rpc{Rpc: staging}}
	return &csi.NodeGetCapabilitiesResponse{Capabilities: []*csi.NodeServiceCapability{capability}}, nil
}

func (d *driver) NodeStageVolume(_ context.Context, r *csi.NodeStageVolumeRequest) (*csi.NodeStageVolumeResponse, error) {
	if r.VolumeCapability.GetBlock() != nil {
		return nil, status.Error(codes.InvalidArgument, "sim's nodes have no block devices")
	}
	if _, held := d.locks.Load(r.VolumeId); held {
		return &csi.NodeStageVolumeResponse{}, nil
	}
	if err := os.MkdirAll(folderOf(r.VolumeId), 0o755); err != nil {
		return nil, err
	}
	folder, err := os.Open(folderOf(r.VolumeId))
	if err != nil {
		return nil, err
	}
	kind := unix.LOCK_SH
	if r.VolumeCapability.AccessMode.Mode == csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER {
		kind = unix.LOCK_EX
	}
	for deadline := time.Now().Add(lockPatience); unix.Flock(int(folder.Fd()), kind|unix.LOCK_NB) != nil; {
		if time.Now().After(deadline) {
			folder.Close()
			return nil, status.Error(codes.FailedPrecondition, fmt.Sprintf(
				"Multi-Attach error for volume %q: it is ReadWriteOnce, and a pod on another node uses it", r.VolumeId))
		}
		time.Sleep(100 * time.Millisecond)
	}
	d.locks.Store(r.VolumeId, folder)
	return &csi.NodeStageVolumeResponse{}, nil
}

func (d *driver) NodeUnstageVolume(
	_ context.Context, r *csi.NodeUnstageVolumeRequest,
) (*csi.NodeUnstageVolumeResponse, error) {
	if folder, held := d.locks.LoadAndDelete(r.VolumeId); held {
		folder.(*os.File).Close()
	}
	return &csi.NodeUnstageVolumeResponse{}, nil
}

func (d *driver) NodePublishVolume(
	_ context.Context, r *csi.NodePublishVolumeRequest,
) (*csi.NodePublishVolumeResponse, error) {
	if err := os.MkdirAll(r.TargetPath, 0o750); err != nil {
		return nil, err
	}
	unix.Unmount(r.TargetPath, 0) // the kubelet may ask twice
	err := unix.Mount(folderOf(r.VolumeId), r.TargetPath, "", unix.MS_BIND, "")
	if err == nil && r.Readonly {
		err = unix.Mount("", r.TargetPath, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
	}
	return &csi.NodePublishVolumeResponse{}, err
}

func (d *driver) NodeUnpublishVolume(
	_ context.Context, r *csi.NodeUnpublishVolumeRequest,
) (*csi.NodeUnpublishVolumeResponse, error) {
	unix.Unmount(r.TargetPath, 0) // after a loss of power nothing is mounted; a mount that stays fails the removal
	if err := os.Remove(r.TargetPath); err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	return &csi.NodeUnpublishVolumeResponse{}, nil
}

// folderOf keeps a handle that somebody wrote by hand below the disks.
func folderOf(volume string) string {
	return filepath.Join(disks, filepath.Clean("/"+volume))
}
