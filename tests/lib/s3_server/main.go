// The S3 server of the tests: gofakes3 on loopback, with its objects in memory. It checks no
// signature; tests/lib/s3.py does.
//
//	s3-server BUCKET
//
// It prints its port, and exits at the end of its standard input.
package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

func main() {
	backend := s3mem.New()
	if err := backend.CreateBucket(os.Args[1]); err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	go func() {
		log.Fatal(http.Serve(listener, gofakes3.New(backend, gofakes3.WithTimeSkewLimit(0)).Server()))
	}()
	io.Copy(io.Discard, os.Stdin)
}
