// Command gocraft enqueues or works off jobs with the unchanged library gocraft/work.
//
//	gocraft enqueue COUNT ADDRESS...   enqueues the jobs 0 to COUNT-1
//	gocraft work WORKERS ADDRESS...    prints the number of each job that it does, until it is killed
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gocraft/work"
	"github.com/gomodule/redigo/redis"
)

const (
	namespace = "work"
	jobName   = "send"
	enqueuers = 32
)

// newPool takes the addresses in turn, so that a new connection avoids a node that is down.
func newPool(addresses []string) *redis.Pool {
	var dials atomic.Int64
	return &redis.Pool{MaxIdle: 64, Dial: func() (conn redis.Conn, err error) {
		for range addresses {
			if conn, err = redis.Dial("tcp", addresses[int(dials.Add(1))%len(addresses)]); err == nil {
				break
			}
		}
		return conn, err
	}}
}

func enqueue(pool *redis.Pool, count int) {
	enqueuer := work.NewEnqueuer(namespace, pool)
	var group sync.WaitGroup
	for first := range enqueuers {
		group.Go(func() {
			for number := first; number < count; number += enqueuers {
				arguments := work.Q{"number": number, "text": strings.Repeat("x", 60)}
				if _, err := enqueuer.Enqueue(jobName, arguments); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	group.Wait()
}

func serve(pool *redis.Pool, workers int) {
	workerPool := work.NewWorkerPool(struct{}{}, uint(workers), namespace, pool)
	workerPool.Job(jobName, func(job *work.Job) error {
		_, err := fmt.Println("done", job.ArgInt64("number"))
		return err
	})
	workerPool.Start()
	select {}
}

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: gocraft enqueue|work NUMBER ADDRESS...")
	}
	number, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	if pool := newPool(os.Args[3:]); os.Args[1] == "enqueue" {
		enqueue(pool, number)
	} else {
		serve(pool, number)
	}
}
