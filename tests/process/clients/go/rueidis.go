package main

import (
	"context"
	"fmt"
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

func rueidisCachedReads(port string) {
	client := connectRueidis(port)
	answerReads(func(key string) (string, error) {
		return client.DoCache(context.Background(), client.B().Get().Key(key).Cache(), time.Hour).ToString()
	})
}
