package main

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// The counterparts of Round, RoundResult and runRound in bench/src/cluster/load.ts.
type round struct {
	Keys, InFlight, DurationMs int
	// The replica that a client sends its commands to.
	Server string
}

type result struct {
	Successes int     `json:"successes"`
	Failures  int     `json:"failures"`
	PerSecond float64 `json:"perSecond"`
	P50Ms     float64 `json:"p50Ms"`
}

const (
	failedCallMs = 10_000
	fillItems    = 1_000
	// A prime, so that the puts reach every key, and consecutive ones are far apart.
	keyStride = 7_919
)

var (
	nextCall atomic.Int64
	padding  = strings.Repeat(rand.Text(), 10)[:recordBytes-2*keyBytes]
)

func appendRecord(command []byte, key, version int) []byte {
	return fmt.Appendf(command, "%012d%012d%s", key, version, padding)
}

func (r round) fill(node replica) {
	for from := 0; from < r.Keys; from += fillItems {
		var command []byte
		for key := from; key < min(from+fillItems, r.Keys); key++ {
			command = appendRecord(command, key, key)
		}
		check(node.propose(command))
	}
}

func (r round) run(node replica) result {
	var callers sync.WaitGroup
	var failures atomic.Int64
	latencies := make([][]float64, r.InFlight)
	start := time.Now()
	end := start.Add(time.Duration(r.DurationMs) * time.Millisecond)
	for caller := range r.InFlight {
		callers.Go(func() {
			for now := time.Now(); now.Before(end); now = time.Now() {
				index := int(nextCall.Add(1))
				err := node.propose(appendRecord(nil, index*keyStride%r.Keys, r.Keys+index))
				latency := time.Since(now).Seconds() * 1000
				if err != nil {
					failures.Add(1)
					latency = failedCallMs
					time.Sleep(time.Millisecond)
				}
				latencies[caller] = append(latencies[caller], latency)
			}
		})
	}
	callers.Wait()
	seconds := time.Since(start).Seconds()
	all := slices.Concat(latencies...)
	slices.Sort(all)
	successes := len(all) - int(failures.Load())
	return result{successes, int(failures.Load()), float64(successes) / seconds, all[len(all)/2]}
}
