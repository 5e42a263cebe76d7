// Package kubernetes reads from the API server.
package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

const answerTimeout = time.Minute

type Client struct {
	server string
	http   http.Client
}

type Interface = *Client

// New takes a kubeconfig as sim writes it: one cluster, and one user with a certificate.
func New(kubeconfig string) (*Client, error) {
	var file struct {
		Clusters [1]struct {
			Cluster struct {
				Server    string
				Authority []byte `json:"certificate-authority-data"`
			}
		}
		Users [1]struct {
			User struct {
				Certificate []byte `json:"client-certificate-data"`
				Key         []byte `json:"client-key-data"`
			}
		}
	}
	text, err := os.ReadFile(kubeconfig)
	if err == nil {
		err = yaml.Unmarshal(text, &file)
	}
	if err != nil {
		return nil, err
	}
	cluster, user, authorities := file.Clusters[0].Cluster, file.Users[0].User, x509.NewCertPool()
	authorities.AppendCertsFromPEM(cluster.Authority)
	login, err := tls.X509KeyPair(user.Certificate, user.Key)
	return &Client{cluster.Server, http.Client{Transport: &http.Transport{
		TLSClientConfig:       &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{login}},
		TLSHandshakeTimeout:   answerTimeout,
		ResponseHeaderTimeout: answerTimeout,
		ForceAttemptHTTP2:     true,
		// A watch on a dead connection would look like a cluster in which nothing changes.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 30 * time.Second},
	}}}, err
}

// Open gives the body of the answer to a GET.
func (c *Client) Open(path string) (io.ReadCloser, error) {
	answer, err := c.http.Get(c.server + path)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		answer.Body.Close()
		return nil, fmt.Errorf("GET %s: %s", path, answer.Status)
	}
	return answer.Body, nil
}

func (c *Client) Read(path string, into any) error {
	body, err := c.Open(path)
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(body).Decode(into)
}

// kube-router asks for its node as CoreV1().Nodes().Get(…).
func (c *Client) CoreV1() *Client { return c }
func (c *Client) Nodes() *Client  { return c }

func (c *Client) Get(_ context.Context, name string, _ meta.GetOptions) (*core.Node, error) {
	node := &core.Node{}
	return node, c.Read("/api/v1/nodes/"+name, node)
}
