package main

import (
	"context"
	"net"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/cert-manager/cert-manager/pkg/controller"
	"github.com/cert-manager/cert-manager/pkg/healthz"

	// Each registers itself. These are all that run by default, except Venafi's.
	_ "github.com/cert-manager/cert-manager/pkg/controller/acmechallenges"
	_ "github.com/cert-manager/cert-manager/pkg/controller/acmeorders"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificate-shim/ingresses"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/acme"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/approver"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/ca"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/selfsigned"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/vault"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/issuing"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/keymanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/metrics"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/readiness"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/requestmanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/revisionmanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/trigger"
	_ "github.com/cert-manager/cert-manager/pkg/controller/clusterissuers"
	_ "github.com/cert-manager/cert-manager/pkg/controller/issuers"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/acme"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/ca"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/selfsigned"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/vault"
)

const workers = 5

// cert-manager's defaults. The package that has them would bring in Venafi's client.
func controllerSettings() (settings controller.ContextOptions) {
	settings.KubernetesAPIQPS, settings.KubernetesAPIBurst = 20, 50
	settings.HTTP01SolverResourceRequestCPU = resource.MustParse("10m")
	settings.HTTP01SolverResourceLimitsCPU = resource.MustParse("100m")
	settings.HTTP01SolverResourceRequestMemory = resource.MustParse("64Mi")
	settings.HTTP01SolverResourceLimitsMemory = resource.MustParse("64Mi")
	settings.ACMEHTTP01SolverRunAsNonRoot = true
	settings.DNS01CheckRetryPeriod = 10 * time.Second // also between the self checks of HTTP-01
	settings.DefaultAutoCertificateAnnotations = []string{"kubernetes.io/tls-acme"}
	settings.CopiedAnnotationPrefixes = []string{"*", "-kubectl.kubernetes.io/", "-fluxcd.io/", "-argocd.argoproj.io/"}
	settings.CertificateRequestMinimumBackoffDuration = time.Hour
	settings.CertificateRequestMaximumBackoffDuration = 32 * time.Hour
	pflag.StringVar(&settings.ClusterResourceNamespace, "cluster-resource-namespace", "kube-system", "")
	pflag.StringVar(&settings.HTTP01SolverImage, "acme-http01-solver-image", "sim/cert-manager-acmesolver", "")
	pflag.IntVar(&settings.MaxConcurrentChallenges, "max-concurrent-challenges", 60, "")
	pflag.BoolVar(&settings.EnableOwnerRef, "enable-certificate-owner-ref", false, "")
	pflag.StringVar(&settings.DefaultIssuerName, "default-issuer-name", "", "")
	pflag.StringVar(&settings.DefaultIssuerKind, "default-issuer-kind", "Issuer", "")
	pflag.StringVar(&settings.DefaultIssuerGroup, "default-issuer-group", "cert-manager.io", "")
	pflag.Parse()
	return settings
}

// Without leader election, so for one replica.
func runControllers(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	factory, err := controller.NewContextFactory(ctx, controllerSettings())
	if err != nil {
		return err
	}
	shared, err := factory.Build()
	if err != nil {
		return err
	}
	for _, construct := range controller.Known() {
		loop, err := construct(factory)
		if err != nil {
			return err
		}
		running.Go(func() error { return loop.Run(workers, ctx) })
	}
	shared.Metrics.SetupCertificateCollector(shared.SharedInformerFactory.Certmanager().V1().Certificates().Lister())
	// Only now: a factory starts the informers that have been asked for.
	shared.SharedInformerFactory.Start(ctx.Done())
	shared.KubeSharedInformerFactory.Start(ctx.Done())
	shared.HTTP01ResourceMetadataInformersFactory.Start(ctx.Done())

	scrapes, err := net.Listen("tcp", metricsAddress)
	if err != nil {
		return err
	}
	go shared.Metrics.NewServer(scrapes).Serve(scrapes)
	probes, err := net.Listen("tcp", healthAddress)
	if err != nil {
		return err
	}
	running.Go(func() error { return healthz.NewServer(0).Start(ctx, probes) })
	return running.Wait()
}
