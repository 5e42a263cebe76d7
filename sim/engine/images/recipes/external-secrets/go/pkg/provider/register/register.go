// Package register replaces the list of all providers, whose cloud libraries are most of what there is to compile.
package register

import (
	_ "github.com/external-secrets/external-secrets/pkg/provider/fake" // its entries are in the SecretStore itself
	_ "github.com/external-secrets/external-secrets/pkg/provider/kubernetes"
)
