package main

import (
	"context"
	"time"

	"github.com/valkey-io/valkey-go"
)

func valkeyCachedReads(port string) {
	client := must(valkey.NewClient(valkey.ClientOption{InitAddress: []string{"127.0.0.1:" + port}}))
	answerReads(func(key string) (string, error) {
		return client.DoCache(context.Background(), client.B().Get().Key(key).Cache(), time.Hour).ToString()
	})
}
