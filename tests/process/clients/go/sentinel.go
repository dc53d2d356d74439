package main

import (
	"bufio"
	"context"
	"fmt"
	"os"

	"github.com/redis/go-redis/v9"
)

// sentinelProbe is a client for clients.nightly.test.ts.
func sentinelProbe(ports []string) {
	options := &redis.FailoverOptions{MasterName: "mymaster"}
	for _, port := range ports {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	client := redis.NewFailoverClient(options)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if count, err := client.Incr(context.Background(), input.Text()).Result(); err != nil {
			fmt.Println("failed:", err)
		} else {
			fmt.Println(count)
		}
	}
}
