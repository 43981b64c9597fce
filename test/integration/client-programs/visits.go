// Counts a visit at REDIS_URL with Redigo.
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/gomodule/redigo/redis"
)

func main() {
	connection, err := redis.DialURL(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()
	visits, err := redis.Int(connection.Do("INCR", "visits"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(visits)
}
