// Package dns replaces the DNS-01 solver. Its cloud libraries take long to compile, and no pod can reach a cloud.
package dns

import (
	"context"
	"errors"

	acme "github.com/cert-manager/cert-manager/pkg/apis/acme/v1"
	api "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	"github.com/cert-manager/cert-manager/pkg/controller"
)

var errLeftOut = errors.New("sim's build of cert-manager has no DNS-01 providers")

type Solver struct{}

func NewSolver(*controller.Context) (Solver, error) { return Solver{}, nil }

func (Solver) Present(context.Context, api.GenericIssuer, *acme.Challenge) error { return errLeftOut }

func (Solver) Check(context.Context, api.GenericIssuer, *acme.Challenge) error { return errLeftOut }

func (Solver) CleanUp(context.Context, *acme.Challenge) error { return nil }
