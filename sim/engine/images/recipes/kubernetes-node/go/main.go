// The two daemons of a node that no package has. They are one program, so that Kubernetes' libraries are linked once.
package main

import (
	"log"
	"os"
)

func main() {
	daemons := map[string]func([]string){"policies": enforcePolicies, "volumes": serveVolumes}
	if len(os.Args) < 2 || daemons[os.Args[1]] == nil {
		log.Fatal("usage: node-daemon policies|volumes [ARGUMENT...]")
	}
	daemons[os.Args[1]](os.Args[2:])
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
