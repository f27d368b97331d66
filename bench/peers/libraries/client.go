package main

import (
	"context"
	"crypto/tls"
	"net/rpc"
)

// Neither library has a client, so this one uses net/rpc over mutual TLS, as Consul does.
type Commands struct{ node replica }

func (c Commands) Propose(command []byte, _ *struct{}) error { return c.node.propose(command) }

// Returns the address at which the replica accepts the commands of clients.
func serveClients(node replica, o options) string {
	server := rpc.NewServer()
	check(server.Register(Commands{node}))
	listener, err := tls.Listen("tcp", "127.0.0.1:0", loadTLSConfig(o))
	check(err)
	go server.Accept(listener)
	return listener.Addr().String()
}

type remoteReplica struct{ client *rpc.Client }

func dialReplica(address string, o options) remoteReplica {
	connection, err := tls.Dial("tcp", address, loadTLSConfig(o))
	check(err)
	return remoteReplica{rpc.NewClient(connection)}
}

func (remoteReplica) isLeader() bool { return false }

func (r remoteReplica) propose(command []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	select {
	case call := <-r.client.Go("Commands.Propose", command, &struct{}{}, make(chan *rpc.Call, 1)).Done:
		return call.Error
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Serves the probes of a process that sends its commands to a replica.
func serveClientProbes(o options) {
	replicas := map[string]replica{}
	serveProbe("isLeader", func(any) any { return false })
	serveProbe("run", func(next round) any {
		if replicas[next.Server] == nil {
			replicas[next.Server] = dialReplica(next.Server, o)
		}
		return next.run(replicas[next.Server])
	})
}
