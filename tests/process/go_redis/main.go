// Runs go-redis with Sentinel: PROGRAM PASSWORD PORT... For each line on stdin, it writes that key,
// reads it at a replica, and prints the port of the node that took the write.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/redis/go-redis/v9"
)

func connect(replicaOnly bool) *redis.Client {
	options := &redis.FailoverOptions{
		MasterName:       "mymaster",
		Password:         os.Args[1],
		SentinelPassword: os.Args[1],
		ReplicaOnly:      replicaOnly,
	}
	for _, port := range os.Args[2:] {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	return redis.NewFailoverClient(options)
}

func write(master, replica *redis.Client, key string) (string, error) {
	ctx := context.Background()
	if err := master.Set(ctx, key, "go-redis", 0).Err(); err != nil {
		return "", err
	}
	value, err := replica.Get(ctx, key).Result()
	if err != nil && err != redis.Nil {
		return "", err
	}
	if value != "go-redis" {
		panic("the replica does not have " + key)
	}
	info, err := master.InfoMap(ctx, "server").Result()
	return info["Server"]["tcp_port"], err
}

func main() {
	master, replica := connect(false), connect(true)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		port, err := write(master, replica, lines.Text())
		if err != nil {
			port = strings.ReplaceAll(err.Error(), "\n", "; ")
		}
		fmt.Println(port)
	}
}
