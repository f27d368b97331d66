package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

type hashicorpReplica struct{ node *raft.Raft }

func (r hashicorpReplica) isLeader() bool { return r.node.State() == raft.Leader }

func (r hashicorpReplica) propose(command []byte) error {
	return r.node.Apply(command, callTimeout).Error()
}

func startHashicorp(o options) replica {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(strconv.Itoa(o.id))
	config.LogLevel = "INFO"
	config.BatchApplyCh = true
	config.TrailingLogs = trailingEntries
	config.SnapshotThreshold = o.snapshotEntries
	// The threshold is checked at this interval, whose default of two minutes outlasts a workload.
	config.SnapshotInterval = 250 * time.Millisecond
	store, err := raftboltdb.New(raftboltdb.Options{
		Path: filepath.Join(o.directory, "log"),
		// Otherwise each append after a compaction writes the whole list of free pages.
		BoltOptions: &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType},
	})
	check(err)
	cache, err := raft.NewLogCache(4_096, store)
	check(err)
	snapshots, err := raft.NewFileSnapshotStore(o.directory, 1, os.Stderr)
	check(err)
	transport := raft.NewNetworkTransport(listenWithTLS(o), 3, 10*time.Second, os.Stderr)
	var members raft.Configuration
	for position, address := range o.addresses {
		id := raft.ServerID(strconv.Itoa(position + 1))
		members.Servers = append(members.Servers, raft.Server{ID: id, Address: raft.ServerAddress(address)})
	}
	check(raft.BootstrapCluster(config, cache, store, snapshots, transport, members))
	node, err := raft.NewRaft(config, hashicorpMachine{items{}}, cache, store, snapshots, transport)
	check(err)
	return hashicorpReplica{node}
}

type tlsLayer struct {
	net.Listener
	config *tls.Config
}

func (l tlsLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", string(address), l.config)
}

func loadTLSConfig(o options) *tls.Config {
	certificate, err := tls.LoadX509KeyPair(o.crtFile, o.keyFile)
	check(err)
	authority, err := os.ReadFile(o.caFile)
	check(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(authority)
	return &tls.Config{
		Certificates: []tls.Certificate{certificate},
		RootCAs:      authorities,
		ClientCAs:    authorities,
		ClientAuth:   tls.RequireAndVerifyClientCert,
	}
}

func listenWithTLS(o options) tlsLayer {
	config := loadTLSConfig(o)
	listener, err := tls.Listen("tcp", o.addresses[o.id-1], config)
	check(err)
	return tlsLayer{listener, config}
}

type hashicorpMachine struct{ items }

func (m hashicorpMachine) Apply(entry *raft.Log) any {
	m.apply(entry.Data)
	return nil
}

func (m hashicorpMachine) Snapshot() (raft.FSMSnapshot, error) {
	return hashicorpSnapshot{maps.Clone(m.items)}, nil
}

func (m hashicorpMachine) Restore(source io.ReadCloser) error { return m.restore(source) }

type hashicorpSnapshot struct{ items }

func (s hashicorpSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.save(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (hashicorpSnapshot) Release() {}
