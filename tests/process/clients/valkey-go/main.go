// Answers each line of keys with a line of their values, which valkey-go reads through its cache.
// Argument: the port of a node.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/valkey-io/valkey-go"
)

func read(client valkey.Client, key string) string {
	value, err := client.DoCache(context.Background(), client.B().Get().Key(key).Cache(), time.Hour).ToString()
	if err != nil {
		return "error"
	}
	return value
}

func main() {
	client, err := valkey.NewClient(valkey.ClientOption{InitAddress: []string{"127.0.0.1:" + os.Args[1]}})
	if err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		for at, key := range words {
			words[at] = read(client, key)
		}
		fmt.Println(strings.Join(words, " "))
	}
}
