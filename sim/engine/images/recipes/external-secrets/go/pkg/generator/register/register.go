// Package register replaces the list of all generators, for the same reason as the providers'.
package register

import _ "github.com/external-secrets/external-secrets/pkg/generator/password" // needs no cloud library
