package main

import (
	"sync"
	"time"

	"github.com/cloudnativelabs/kube-router/v2/pkg/controllers/netpol"
	"github.com/cloudnativelabs/kube-router/v2/pkg/healthcheck"
	"github.com/cloudnativelabs/kube-router/v2/pkg/options"
	"github.com/spf13/pflag"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
)

// Each change of any pod rewrites all rules on every node. Without a pause, a platform's start does little else.
const betweenSyncs = time.Second

// enforcePolicies runs kube-router's NetworkPolicy controller, with kube-router's flags. Its router and its Service
// proxy are not linked in.
func enforcePolicies(arguments []string) {
	config, flags := options.NewKubeRouterConfig(), pflag.NewFlagSet("policies", pflag.ExitOnError)
	config.AddFlags(flags)
	check(flags.Parse(arguments))
	client := must(kubernetes.New(config.Kubeconfig))
	pods := cache.Listed[core.Pod](client, "/api/v1/pods")
	namespaces := cache.Listed[core.Namespace](client, "/api/v1/namespaces")
	policies := cache.Listed[networking.NetworkPolicy](client, "/apis/networking.k8s.io/v1/networkpolicies")

	iptables, ipsets, err := netpol.NewIPTablesHandlers(config)
	check(err)
	controller := must(netpol.NewNetworkPolicyController(
		client, config, pods, oneWayInformer{policies}, namespaces, &sync.Mutex{}, iptables, ipsets))
	go pods.Follow(controller.PodEventHandler, controller.RequestFullSync)
	go namespaces.Follow(controller.NamespaceEventHandler, controller.RequestFullSync)
	go policies.Follow(controller.NetworkPolicyEventHandler, controller.RequestFullSync)

	// A sync begins once its heartbeat has been received.
	heartbeats, running := make(chan *healthcheck.ControllerHeartbeat), &sync.WaitGroup{}
	go func() {
		for range heartbeats {
			time.Sleep(betweenSyncs)
		}
	}()
	running.Add(1)
	controller.Run(heartbeats, make(chan struct{}), running)
}

// oneWayInformer shows a policy for both directions as two. kube-router gives such a policy one chain, in which the
// sender's egress rule would also satisfy the receiver's ingress check when the policy selects both pods.
type oneWayInformer struct{ cache.SharedIndexInformer }

func (informer oneWayInformer) GetIndexer() cache.Indexer {
	return oneWayIndexer{informer.SharedIndexInformer.GetIndexer()}
}

type oneWayIndexer struct{ cache.Indexer }

func (indexer oneWayIndexer) List() (policies []any) {
	for _, listed := range indexer.Indexer.List() {
		whole := listed.(*networking.NetworkPolicy)
		for _, direction := range whole.Spec.PolicyTypes {
			half := *whole
			half.Name += "/" + string(direction)
			half.Spec.PolicyTypes = []networking.PolicyType{direction}
			if direction == networking.PolicyTypeIngress {
				half.Spec.Egress = nil
			} else {
				half.Spec.Ingress = nil
			}
			policies = append(policies, &half)
		}
	}
	return policies
}
