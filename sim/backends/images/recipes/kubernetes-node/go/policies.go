package main

import (
	"sync"
	"time"

	"github.com/cloudnativelabs/kube-router/v2/pkg/controllers/netpol"
	"github.com/cloudnativelabs/kube-router/v2/pkg/healthcheck"
	"github.com/cloudnativelabs/kube-router/v2/pkg/options"
	"github.com/spf13/pflag"
	networking "k8s.io/api/networking/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

// Each change of any pod rewrites all rules on every node. Without a pause, a platform's start does little else.
const betweenSyncs = time.Second

// enforcePolicies runs kube-router's NetworkPolicy controller, with kube-router's flags. Its router and its Service
// proxy are not linked in.
func enforcePolicies(arguments []string) {
	config, flags := options.NewKubeRouterConfig(), pflag.NewFlagSet("policies", pflag.ExitOnError)
	config.AddFlags(flags)
	check(flags.Parse(arguments))
	connection := must(clientcmd.BuildConfigFromFlags("", config.Kubeconfig))
	connection.ContentType = "application/vnd.kubernetes.protobuf"
	client := must(kubernetes.NewForConfig(connection))

	factory, forever := informers.NewSharedInformerFactory(client, 0), make(chan struct{})
	pods, namespaces := factory.Core().V1().Pods().Informer(), factory.Core().V1().Namespaces().Informer()
	policies := oneWayInformer{factory.Networking().V1().NetworkPolicies().Informer()}
	factory.Start(forever)
	factory.WaitForCacheSync(forever)

	iptables, ipsets, err := netpol.NewIPTablesHandlers(config)
	check(err)
	controller := must(netpol.NewNetworkPolicyController(
		client, config, pods, policies, namespaces, &sync.Mutex{}, iptables, ipsets))
	must(pods.AddEventHandler(controller.PodEventHandler))
	must(namespaces.AddEventHandler(controller.NamespaceEventHandler))
	must(policies.AddEventHandler(controller.NetworkPolicyEventHandler))

	// A sync begins once its heartbeat has been received.
	heartbeats, running := make(chan *healthcheck.ControllerHeartbeat), &sync.WaitGroup{}
	go func() {
		for range heartbeats {
			time.Sleep(betweenSyncs)
		}
	}()
	running.Add(1)
	controller.Run(heartbeats, forever, running)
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
