// One replica of an in-memory map, on hashicorp/raft or dragonboat.
//
//	library-peer hashicorp|dragonboat DIRECTORY PROBE_ADDRESS ID RAFT_ADDRESS...
//	library-peer client DIRECTORY PROBE_ADDRESS
//
// DIRECTORY holds ca.crt, tls.crt and tls.key, and receives the data. IDs start at 1. The probes
// are those of bench/src/libraries/map-node.ts.
package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// Octopii's defaults.
const (
	trailingEntries = 10_000
	callTimeout     = 10 * time.Second
)

type replica interface {
	isLeader() bool
	// Returns when the command is committed, and this replica has applied it.
	propose(command []byte) error
}

type options struct {
	id                                  int
	addresses                           []string
	directory, caFile, crtFile, keyFile string
	snapshotEntries                     uint64
}

func main() {
	libraries := map[string]func(options) replica{"hashicorp": startHashicorp, "dragonboat": startDragonboat}
	if len(os.Args) == 4 && os.Args[1] == "client" {
		serveClientProbes(withCertificates(options{}))
		check(http.ListenAndServe(os.Args[3], nil))
	}
	if len(os.Args) < 6 || libraries[os.Args[1]] == nil {
		log.Fatal("Usage: library-peer hashicorp|dragonboat DIRECTORY PROBE_ADDRESS ID RAFT_ADDRESS...")
	}
	id, err := strconv.Atoi(os.Args[4])
	check(err)
	directory := filepath.Join(os.Args[2], "node-"+os.Args[4])
	check(os.MkdirAll(directory, 0o700))
	o := withCertificates(options{
		id:        id,
		addresses: os.Args[5:],
		directory: directory,
		// Octopii's voters also stagger their snapshots, between 100,000 and 200,000 entries.
		snapshotEntries: uint64(100_000 + 50_000*(id-1)),
	})
	node := libraries[os.Args[1]](o)
	callAddress := serveClients(node, o)
	serveProbe("callAddress", func(any) any { return callAddress })
	serveProbe("isLeader", func(any) any { return node.isLeader() })
	serveProbe("fill", func(next round) any {
		next.fill(node)
		return nil
	})
	serveProbe("run", func(next round) any { return next.run(node) })
	check(http.ListenAndServe(os.Args[3], nil))
}

func withCertificates(o options) options {
	o.caFile = filepath.Join(os.Args[2], "ca.crt")
	o.crtFile = filepath.Join(os.Args[2], "tls.crt")
	o.keyFile = filepath.Join(os.Args[2], "tls.key")
	return o
}

func serveProbe[Input any](name string, probe func(Input) any) {
	http.HandleFunc("/"+name, func(response http.ResponseWriter, request *http.Request) {
		var input Input
		check(json.NewDecoder(request.Body).Decode(&input))
		check(json.NewEncoder(response).Encode(probe(input)))
	})
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
