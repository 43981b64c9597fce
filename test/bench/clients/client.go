// Increments a key with a pool of Redigo. Each error is a line in CLIENT_ERRORS.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"
)

func main() {
	errors, err := os.OpenFile(os.Getenv("CLIENT_ERRORS"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		log.Fatal(err)
	}
	pool := redis.Pool{MaxIdle: 1, Dial: func() (redis.Conn, error) { return redis.DialURL(os.Getenv("REDIS_URL")) }}
	for {
		connection := pool.Get()
		if _, err := connection.Do("INCR", "counter"); err != nil {
			fmt.Fprintf(errors, "%T\n", err)
		}
		connection.Close()
		time.Sleep(20 * time.Millisecond)
	}
}
