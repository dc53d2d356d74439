// Writes 200 keys with go-redis and prints DBSize. Arguments: "single" or "cluster", and the port of a node.
// Any other first argument selects a program in one of the other files.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// answerReads answers each line of keys with a line of their values.
func answerReads(read func(key string) (string, error)) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var values []string
		for key := range strings.FieldsSeq(lines.Text()) {
			value, err := read(key)
			if err != nil {
				value = "error"
			}
			values = append(values, value)
		}
		fmt.Println(strings.Join(values, " "))
	}
}

func connect(kind, address string) redis.UniversalClient {
	if kind == "single" {
		return redis.NewClient(&redis.Options{Addr: address, ReadTimeout: time.Minute})
	}
	// ReadOnly makes it send READONLY, and parse the reply to COMMAND.
	return redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{address}, ReadOnly: true, ReadTimeout: time.Minute})
}

func main() {
	switch os.Args[1] {
	case "login":
		login(os.Args[2:])
	case "sentinel":
		sentinelProbe(os.Args[2:])
	case "cluster-probe":
		clusterProbe()
	case "rueidis":
		rueidisMget(os.Args[2])
	case "rueidis-cache":
		rueidisCachedReads(os.Args[2])
	case "valkey-cache":
		valkeyCachedReads(os.Args[2])
	default:
		dbSize(connect(os.Args[1], "127.0.0.1:"+os.Args[2]))
	}
}

func dbSize(client redis.UniversalClient) {
	ctx := context.Background()
	if get := must(client.Command(ctx).Result())["get"]; !get.ReadOnly || get.FirstKeyPos != 1 {
		log.Fatalf("COMMAND describes GET as %+v", get)
	}
	pipe := client.Pipeline()
	for n := range 200 {
		pipe.Set(ctx, fmt.Sprint("go:", n), n, 0)
	}
	must(pipe.Exec(ctx))
	fmt.Println(must(client.DBSize(ctx).Result()))
}
