// Starts one of cert-manager's programs. Its makers' main packages are not part of its Go module.
package main

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/spf13/pflag"
	core "k8s.io/api/core/v1"
	extensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/kubernetes/scheme"
	aggregator "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/cert-manager/cert-manager/internal/webhook"
	"github.com/cert-manager/cert-manager/pkg/api"
	"github.com/cert-manager/cert-manager/pkg/controller/cainjector"
	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
	"github.com/cert-manager/cert-manager/pkg/logs"
	"github.com/cert-manager/cert-manager/pkg/util"
	"github.com/cert-manager/cert-manager/pkg/util/feature"
	"github.com/cert-manager/cert-manager/pkg/webhook/options"
)

const metricsAddress, healthAddress = ":9402", ":9403"

var programs = map[string]func(context.Context) error{
	"cert-manager":            runControllers,
	"cert-manager-webhook":    runWebhook,
	"cert-manager-cainjector": runInjector,
	"cert-manager-acmesolver": runSolver,
}

func main() {
	name := os.Getenv("SIM_COMPONENT")
	run, known := programs[name]
	if !known {
		log.Fatalf("SIM_COMPONENT names no program of cert-manager: %q", name)
	}
	// A user's own release of the chart may set more flags than sim's.
	pflag.CommandLine.ParseErrorsAllowlist.UnknownFlags = true
	log.Printf("sim's build of %s, which ignores the flags that --help does not list", name)
	ctrl.SetLogger(logs.Log)
	ctx := logs.NewContext(ctrl.SetupSignalHandler(), logs.Log)
	if err := run(ctx); ctx.Err() == nil {
		log.Fatal(err)
	}
}

func runWebhook(ctx context.Context) error {
	settings, err := options.NewWebhookConfiguration()
	if err != nil {
		return err
	}
	options.AddConfigFlags(pflag.CommandLine, settings)
	pflag.Parse()
	if err := feature.DefaultMutableFeatureGate.SetFromMap(settings.FeatureGates); err != nil {
		return err
	}
	server, err := webhook.NewCertManagerWebhookServer(logs.Log, *settings)
	if err != nil {
		return err
	}
	return server.Run(ctx)
}

func runInjector(ctx context.Context) error {
	pflag.Parse()
	kinds := scheme.Scheme
	if err := errors.Join(api.AddToScheme(kinds), extensions.AddToScheme(kinds), aggregator.AddToScheme(kinds)); err != nil {
		return err
	}
	login := util.RestConfigWithUserAgent(ctrl.GetConfigOrDie(), "cainjector")
	// It watches only the Secrets' metadata. A second cache may not have a new one yet, and it would not look again.
	reading := client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&core.Secret{}}}}
	manager, err := ctrl.NewManager(login, ctrl.Options{Scheme: kinds, Client: reading, Metrics: metrics.Options{BindAddress: metricsAddress}})
	if err != nil {
		return err
	}
	targets := map[string]bool{
		cainjector.MutatingWebhookConfigurationName:   true,
		cainjector.ValidatingWebhookConfigurationName: true,
		cainjector.APIServiceName:                     true,
		cainjector.CustomResourceDefinitionName:       true,
	}
	settings := cainjector.SetupOptions{EnableCertificatesDataSource: true, EnabledReconcilersFor: targets}
	if err := cainjector.RegisterAllInjectors(ctx, manager, settings); err != nil {
		return err
	}
	return manager.Start(ctx)
}

func runSolver(ctx context.Context) error {
	var server solver.HTTP01Solver
	pflag.IntVar(&server.ListenPort, "listen-port", 8089, "")
	pflag.StringVar(&server.Domain, "domain", "", "")
	pflag.StringVar(&server.Token, "token", "", "")
	pflag.StringVar(&server.Key, "key", "", "")
	pflag.Parse()
	context.AfterFunc(ctx, func() { os.Exit(0) })
	return server.Listen(logs.Log)
}
