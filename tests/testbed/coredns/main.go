// CoreDNS with the plugins that the panel's Corefile and the tests use. The others, for
// Kubernetes and cloud providers, are two thirds of the code and take minutes to compile.
package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/bind"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/file"
	_ "github.com/coredns/coredns/plugin/forward"
)

func main() {
	coremain.Run()
}
