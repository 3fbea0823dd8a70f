// Follows the living members of a group by server-sent events, and prints them at each change.
//
//	go run examples/go/members.go http://127.0.0.1:7780 shop
//
// PHI_TOKEN may have the token that 'phi invite --http --subscriber' prints.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"sort"
	"strings"
	"time"
)

type member struct {
	Node   string
	Labels map[string]string
}

type message struct {
	Kind, Reason     string
	Member           member
	Epoch            uint64
	KeepSeconds      float64 `json:"keep_seconds"`
	ListeningSeconds float64 `json:"listening_seconds"`
}

// A memberTable outlasts each connection, because a detector that has lost its state must first hear the members again.
type memberTable struct {
	entries     map[string]message // the last "joined" or "updated" of each member
	unconfirmed map[string]bool    // the members that the present connection has not named yet
	wasLive     bool
	hasNews     bool
	onChange    func(map[string]member)
}

func (table *memberTable) beginConnection() {
	table.unconfirmed = map[string]bool{}
	for node := range table.entries {
		table.unconfirmed[node] = true
	}
}

func (table *memberTable) apply(received message) {
	switch received.Kind {
	case "joined", "updated":
		table.entries[received.Member.Node] = received
		delete(table.unconfirmed, received.Member.Node)
		table.hasNews = true
	case "lost":
		table.remove(received.Member.Node)
	case "live":
		table.wasLive = true
		table.hasNews = true
	case "stale":
		log.Printf("the members may be out of date: %s", received.Reason)
	case "beacon":
		table.removeUnheard(received)
		table.report()
	}
}

// At a beacon, the detector has named all members that it knows. In another epoch, it may not have heard the others yet.
func (table *memberTable) removeUnheard(beacon message) {
	for node := range table.unconfirmed {
		entry := table.entries[node]
		if entry.Epoch == beacon.Epoch || beacon.ListeningSeconds >= entry.KeepSeconds {
			table.remove(node)
		}
	}
}

func (table *memberTable) remove(node string) {
	if _, isMember := table.entries[node]; isMember {
		delete(table.entries, node)
		delete(table.unconfirmed, node)
		table.hasNews = true
	}
}

func (table *memberTable) report() {
	if !table.wasLive || !table.hasNews {
		return
	}
	table.hasNews = false
	members := map[string]member{}
	for node, entry := range table.entries {
		members[node] = entry.Member
	}
	table.onChange(members)
}

// The detector sends something every second, so a longer silence means that the connection is broken.
const maxSilence = 5 * time.Second

// readStream reads one connection until it fails.
func readStream(address string, table *memberTable) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	timer := time.AfterFunc(maxSilence, cancel)
	defer timer.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	if token := os.Getenv("PHI_TOKEN"); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		answer, _ := io.ReadAll(io.LimitReader(response.Body, 4096))
		return fmt.Errorf("status %d: %s", response.StatusCode, answer)
	}

	table.beginConnection()
	for reader := bufio.NewReader(response.Body); ; timer.Reset(maxSilence) {
		line, err := reader.ReadString('\n')
		if ctx.Err() != nil {
			return fmt.Errorf("nothing has arrived for %v", maxSilence)
		}
		if err != nil {
			return err
		}
		if !strings.HasPrefix(line, "data:") {
			continue
		}
		var received message
		if err := json.Unmarshal([]byte(strings.TrimPrefix(line, "data:")), &received); err != nil {
			return err
		}
		table.apply(received)
	}
}

// followMembers never returns, so run it in a goroutine. While the detector is away, the last members stay in effect.
func followMembers(detector, group string, onChange func(map[string]member)) {
	table := &memberTable{entries: map[string]message{}, onChange: onChange}
	for {
		err := readStream(detector+"/api/v1/events?view=members&keep=true&group="+url.QueryEscape(group), table)
		log.Printf("the members may be out of date: %v", err)
		time.Sleep(time.Second)
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: members URL GROUP")
	}
	go followMembers(os.Args[1], os.Args[2], func(members map[string]member) {
		var names []string
		for name := range members {
			names = append(names, name)
		}
		sort.Strings(names)
		fmt.Printf("members: [%s]\n", strings.Join(names, ", "))
	})
	select {} // your program's own work goes here
}
