// Sends a heartbeat by HTTP every second, and says goodbye at SIGTERM or SIGINT.
//
//	go build examples/go/heartbeats.go
//	./heartbeats 'http://127.0.0.1:7780/heartbeat/shop/web-1?label=zone=eu-1'
//
// With several detectors, give one URL for each. PHI_TOKEN may have the token that 'phi invite --http' prints.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// The life differs at each start, so that Phi can tell a restart from a stall.
var life = fmt.Sprintf("%d-%d", time.Now().UnixMilli(), os.Getpid())

var client = http.Client{Timeout: 3 * time.Second}

func call(url, suffix string) error {
	path, labels, _ := strings.Cut(url, "?")
	target := strings.TrimSuffix(path, "/") + suffix + "?" + labels + "&every=1s&life=" + life
	request, err := http.NewRequest(http.MethodPost, target, nil)
	if err != nil {
		return err
	}
	if token := os.Getenv("PHI_TOKEN"); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	// The connection is used again only if the answer was read.
	answer, err := io.ReadAll(io.LimitReader(response.Body, 4096))
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", response.StatusCode, answer)
	}
	return err
}

// sendHeartbeats sends until the context ends, and then says goodbye. Run it in a goroutine.
func sendHeartbeats(ctx context.Context, url string) {
	var isFailing atomic.Bool
	report := func(err error) {
		if wasFailing := isFailing.Swap(err != nil); err != nil && !wasFailing {
			log.Printf("no heartbeat reaches %s: %v", url, err)
		}
	}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	var pending sync.WaitGroup
	for {
		// A slow call does not delay the next one.
		pending.Add(1)
		go func() {
			defer pending.Done()
			report(call(url, ""))
		}()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			pending.Wait() // a heartbeat that arrived after the goodbye would undo it
			// A program that has finished its work calls /leave instead.
			report(call(url, "/stop"))
			return
		}
	}
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: heartbeats URL...")
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	var senders sync.WaitGroup
	for _, url := range os.Args[1:] {
		senders.Add(1)
		go func(url string) {
			defer senders.Done()
			sendHeartbeats(ctx, url)
		}(url)
	}
	// Your program's own work goes here.
	senders.Wait()
}
