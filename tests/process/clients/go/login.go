package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// login works as the user `app`. Arguments: "single" or "cluster", a URL, and for TLS the folder of the certificates.
func login(args []string) {
	ctx := context.Background()
	url := must(redis.ParseURL(args[1]))
	if len(args) > 2 {
		url.TLSConfig.RootCAs = x509.NewCertPool()
		url.TLSConfig.RootCAs.AppendCertsFromPEM(must(os.ReadFile(args[2] + "/ca.crt")))
		url.TLSConfig.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(args[2]+"/app.crt", args[2]+"/app.key"))}
	}
	options := redis.UniversalOptions{
		Addrs: []string{url.Addr}, Username: url.Username, Password: url.Password, TLSConfig: url.TLSConfig, ReadTimeout: time.Minute,
	}
	var client redis.UniversalClient = redis.NewClient(options.Simple())
	if args[0] == "cluster" {
		client = redis.NewClusterClient(options.Cluster())
	}
	for n := range 20 {
		key := fmt.Sprint("app:go:", n)
		must(client.Set(ctx, key, n, 0).Result())
		if found := must(client.Get(ctx, key).Int()); found != n {
			log.Fatalf("%s is %d", key, found)
		}
	}
	if err := client.Get(ctx, "other").Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
		log.Fatalf("another user's key: %v", err)
	}
	fmt.Println("done")
}
