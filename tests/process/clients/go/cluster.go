package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

type clients struct{ writer, reader *redis.ClusterClient }

func open(port string) clients {
	addrs := []string{"127.0.0.1:" + port}
	return clients{
		writer: redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ReadTimeout: 20 * time.Second}),
		reader: redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs, ReadTimeout: 20 * time.Second, ReadOnly: true}),
	}
}

func (c clients) round(value string, keys []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, key := range keys {
		if err := c.writer.Set(ctx, key, value, 0).Err(); err != nil {
			return fmt.Errorf("SET %s: %w", key, err)
		}
		if found, err := c.writer.Get(ctx, key).Result(); found != value {
			return fmt.Errorf("GET %s: %q, %v", key, found, err)
		}
		if err := c.reader.Get(ctx, key).Err(); err != nil && err != redis.Nil {
			return fmt.Errorf("GET %s at a replica: %w", key, err)
		}
	}
	return nil
}

// clusterProbe is the probe for go-redis. cluster-probe.ts describes the protocol.
func clusterProbe() {
	opened := map[string]clients{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		var err error
		switch name := words[1]; words[0] {
		case "open":
			opened[name] = open(words[2])
		case "round":
			err = opened[name].round(words[2], words[3:])
		case "close":
			opened[name].writer.Close()
			opened[name].reader.Close()
			delete(opened, name)
		}
		if err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("ok")
		}
	}
}
