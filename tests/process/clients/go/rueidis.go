package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/rueidis"
)

func connectRueidis(port string) rueidis.Client {
	return must(rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}}))
}

// rueidisMget reads two keys of different slots. rueidis panics on that if it takes the server for a cluster.
func rueidisMget(port string) {
	ctx := context.Background()
	client := connectRueidis(port)
	must(client.Do(ctx, client.B().Mset().KeyValue().KeyValue("a", "1").KeyValue("b", "2").Build()).ToString())
	fmt.Println(must(client.Do(ctx, client.B().Mget().Key("a", "b").Build()).AsStrSlice()))
}

// rueidisCachedReads answers each line of keys with a line of their values, which it reads through its cache.
func rueidisCachedReads(port string) {
	client := connectRueidis(port)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var values []string
		for _, key := range strings.Fields(lines.Text()) {
			value, err := client.DoCache(context.Background(), client.B().Get().Key(key).Cache(), time.Hour).ToString()
			if err != nil {
				value = "error"
			}
			values = append(values, value)
		}
		fmt.Println(strings.Join(values, " "))
	}
}
