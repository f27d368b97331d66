package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The counterparts of Round, RoundResult and runRound in bench/src/cluster/load.ts.
type round struct {
	Operation                  string
	ValueBytes, Keys, InFlight int
	RatePerSecond, DurationMs  float64
}

type result struct {
	Successes int     `json:"successes"`
	Failures  int     `json:"failures"`
	PerSecond float64 `json:"perSecond"`
	P50Ms     float64 `json:"p50Ms"`
}

const failedCallMs = 10_000

// Continues across rounds, so that short rounds reach every key.
var nextKey atomic.Int64

func (r round) run(client *clientv3.Client) result {
	ctx, cancel := context.WithTimeout(context.Background(), toDuration(r.DurationMs+30_000))
	defer cancel()
	send := r.prepare(ctx, client)
	var (
		calls     sync.WaitGroup
		mutex     sync.Mutex
		latencies []float64
		failures  int
	)
	call := func(since time.Time) {
		err := send(int(nextKey.Add(1)))
		latency := time.Since(since).Seconds() * 1000
		mutex.Lock()
		defer mutex.Unlock()
		if err != nil {
			failures++
			latency = failedCallMs
		}
		latencies = append(latencies, latency)
	}
	start := time.Now()
	end := start.Add(toDuration(r.DurationMs))
	if r.RatePerSecond > 0 {
		for due := start; due.Before(end); due = due.Add(toDuration(1000 / r.RatePerSecond)) {
			time.Sleep(time.Until(due))
			since := due
			calls.Go(func() { call(since) })
		}
	} else {
		for range r.InFlight {
			calls.Go(func() {
				for now := time.Now(); now.Before(end); now = time.Now() {
					call(now)
				}
			})
		}
	}
	calls.Wait()
	successes := len(latencies) - failures
	perSecond := float64(successes) / time.Since(start).Seconds()
	slices.Sort(latencies)
	return result{successes, failures, perSecond, latencies[len(latencies)/2]}
}

// Returns the round's operation. Before a round of gets, writes the keys that it will read.
func (r round) prepare(ctx context.Context, client *clientv3.Client) func(int) error {
	bytes := make([]byte, r.ValueBytes)
	rand.Read(bytes)
	value := string(bytes)
	key := func(index int) string { return fmt.Sprintf("%08d", index%r.Keys) }
	put := func(index int) error {
		_, err := client.Put(ctx, key(index), value)
		return err
	}
	if r.Operation == "put" {
		return put
	}
	var puts sync.WaitGroup
	for index := range r.Keys {
		puts.Go(func() { check(put(index)) })
	}
	puts.Wait()
	return func(index int) error {
		response, err := client.Get(ctx, key(index))
		if err == nil && len(response.Kvs) != 1 {
			return errors.New("the key is missing")
		}
		return err
	}
}

func toDuration(ms float64) time.Duration {
	return time.Duration(ms * float64(time.Millisecond))
}
