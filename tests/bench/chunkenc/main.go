// The baseline of series.py: the time that Prometheus takes to decode samples from its XOR chunks.
//
// The input has a timestamp and a value on each line. After an empty line, each further line
// requests one pass over all samples, which prints its nanoseconds and the sum of the values.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// Prometheus cuts its chunks at this many samples by default.
const samplesPerChunk = 120

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func encode(lines *bufio.Scanner) (chunks []chunkenc.Chunk) {
	var appender chunkenc.Appender
	for i := 0; lines.Scan() && lines.Text() != ""; i++ {
		if i%samplesPerChunk == 0 {
			chunks = append(chunks, chunkenc.NewXORChunk())
			appender = must(chunks[len(chunks)-1].Appender())
		}
		timestamp, value, _ := strings.Cut(lines.Text(), " ")
		appender.Append(0, must(strconv.ParseInt(timestamp, 10, 64)), must(strconv.ParseFloat(value, 64)))
	}
	return chunks
}

func main() {
	lines := bufio.NewScanner(os.Stdin)
	chunks := encode(lines)
	var samples chunkenc.Iterator
	for lines.Scan() {
		began, sum := time.Now(), 0.0
		for _, chunk := range chunks {
			for samples = chunk.Iterator(samples); samples.Next() != chunkenc.ValNone; {
				_, value := samples.At()
				sum += value
			}
		}
		fmt.Println(time.Since(began).Nanoseconds(), sum)
	}
}
