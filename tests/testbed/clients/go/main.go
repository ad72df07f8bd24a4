// Command clients imports what the Go example does, so that go.mod pins those modules.
package main

import (
	_ "go.etcd.io/etcd/client/pkg/v3/transport"
	_ "go.etcd.io/etcd/client/v3"
)

func main() {}
