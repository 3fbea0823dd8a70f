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

// The detector sends something every second, so a longer silence means that the connection is broken.
const maxSilence = 5 * time.Second

// readStream reads one connection until it fails. Each connection begins with all members, so it fills a table of its own.
func readStream(address string, onChange func(map[string]member)) error {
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

	members := map[string]member{}
	isLive := false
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
		var change struct {
			Kind, Reason string
			Member       member
		}
		if err := json.Unmarshal([]byte(strings.TrimPrefix(line, "data:")), &change); err != nil {
			return err
		}
		switch change.Kind {
		case "joined", "updated":
			members[change.Member.Node] = change.Member
		case "lost":
			delete(members, change.Member.Node)
		case "live":
			isLive = true
		case "stale":
			log.Printf("the members may be out of date: %s", change.Reason)
			continue
		}
		if isLive {
			onChange(members)
		}
	}
}

// followMembers never returns, so run it in a goroutine. While the detector is away, the last members stay in effect.
// onChange must copy the table if other goroutines are to read it.
func followMembers(detector, group string, onChange func(map[string]member)) {
	for {
		err := readStream(detector+"/api/v1/events?view=members&group="+url.QueryEscape(group), onChange)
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
