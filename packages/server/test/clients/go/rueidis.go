package main

import (
	"context"
	"fmt"

	"github.com/redis/rueidis"
)

// rueidisMget reads two keys of different slots. rueidis panics on that if it takes the server for a cluster.
func rueidisMget(port string) {
	ctx := context.Background()
	// Client-side caching needs CLIENT TRACKING, which Torc does not have.
	client := must(rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}, DisableCache: true}))
	must(client.Do(ctx, client.B().Mset().KeyValue().KeyValue("a", "1").KeyValue("b", "2").Build()).ToString())
	fmt.Println(must(client.Do(ctx, client.B().Mget().Key("a", "b").Build()).AsStrSlice()))
}
