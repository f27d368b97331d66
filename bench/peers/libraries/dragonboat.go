package main

import (
	"context"
	"errors"
	"io"
	"maps"

	"github.com/lni/dragonboat/v3"
	"github.com/lni/dragonboat/v3/client"
	"github.com/lni/dragonboat/v3/config"
	sm "github.com/lni/dragonboat/v3/statemachine"
)

const clusterID = 1

type dragonboatReplica struct {
	id      uint64
	host    *dragonboat.NodeHost
	session *client.Session
}

func (r dragonboatReplica) isLeader() bool {
	id, isKnown, err := r.host.GetLeaderID(clusterID)
	return err == nil && isKnown && id == r.id
}

func (r dragonboatReplica) propose(command []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_, err := r.host.SyncPropose(ctx, r.session, command)
	return err
}

func startDragonboat(o options) replica {
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir:    o.directory,
		RaftAddress:    o.addresses[o.id-1],
		RTTMillisecond: 100,
		MutualTLS:      true,
		CAFile:         o.caFile,
		CertFile:       o.crtFile,
		KeyFile:        o.keyFile,
	})
	check(err)
	members := map[uint64]string{}
	for position, address := range o.addresses {
		members[uint64(position+1)] = address
	}
	// A concurrent state machine keeps applying commands while its snapshot is written.
	create := func(_, _ uint64) sm.IConcurrentStateMachine { return dragonboatMachine{items{}} }
	check(host.StartConcurrentCluster(members, false, create, config.Config{
		NodeID:             uint64(o.id),
		ClusterID:          clusterID,
		ElectionRTT:        10,
		HeartbeatRTT:       1,
		CheckQuorum:        true,
		SnapshotEntries:    o.snapshotEntries,
		CompactionOverhead: trailingEntries,
	}))
	return dragonboatReplica{uint64(o.id), host, host.GetNoOPSession(clusterID)}
}

type dragonboatMachine struct{ items }

func (m dragonboatMachine) Update(entries []sm.Entry) ([]sm.Entry, error) {
	for _, entry := range entries {
		m.apply(entry.Cmd)
	}
	return entries, nil
}

func (dragonboatMachine) Lookup(any) (any, error) { return nil, errors.ErrUnsupported }

func (m dragonboatMachine) PrepareSnapshot() (any, error) { return maps.Clone(m.items), nil }

func (dragonboatMachine) SaveSnapshot(prepared any, target io.Writer, _ sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	return prepared.(items).save(target)
}

func (m dragonboatMachine) RecoverFromSnapshot(source io.Reader, _ []sm.SnapshotFile, _ <-chan struct{}) error {
	return m.restore(source)
}

func (dragonboatMachine) Close() error { return nil }
