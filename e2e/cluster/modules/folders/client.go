package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"time"
)

type client struct {
	server string
	http   *http.Client
}

// newClient reads a kubeconfig in JSON that includes its certificates.
func newClient(kubeconfig string) (*client, error) {
	var config struct {
		Clusters [1]struct {
			Cluster struct {
				Server string
				CA     []byte `json:"certificate-authority-data"`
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
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &config); err != nil {
		return nil, err
	}
	cluster, user := config.Clusters[0].Cluster, config.Users[0].User
	identity, err := tls.X509KeyPair(user.Certificate, user.Key)
	if err != nil {
		return nil, err
	}
	secure := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{identity}}
	secure.RootCAs.AppendCertsFromPEM(cluster.CA)
	return &client{cluster.Server, &http.Client{Transport: &http.Transport{TLSClientConfig: secure}}}, nil
}

func (c *client) open(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.server+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	return c.http.Do(request)
}

// call returns the body of the response. A status of 300 or more is an error,
// unless it is `harmless`.
func (c *client) call(method, path string, body []byte, harmless int) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	response, err := c.open(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 && response.StatusCode != harmless {
		return nil, fmt.Errorf("%s %s: %s", method, path, answer)
	}
	return answer, err
}

// watch calls `handle` for each object at `path` and for each change, and never
// returns. Each new watch starts with all objects, which retries failed ones.
func watch[Object any](c *client, path string, handle func(Object) error) {
	for {
		if err := watchOnce(c, path, handle); err != nil {
			log.Print(err)
			time.Sleep(500 * time.Millisecond)
		}
	}
}

func watchOnce[Object any](c *client, path string, handle func(Object) error) error {
	// The deadline also ends a connection that a network cut has silenced.
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	response, err := c.open(ctx, http.MethodGet, path+"?watch=true", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("watch %s: %s", path, response.Status)
	}
	for events := json.NewDecoder(response.Body); ; {
		var event struct {
			Type   string
			Object Object
		}
		if err := events.Decode(&event); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("watch %s: %w", path, err)
		}
		if event.Type != "ADDED" && event.Type != "MODIFIED" {
			continue
		}
		if err := handle(event.Object); err != nil {
			log.Print(err)
			time.AfterFunc(time.Second, cancel) // the other objects are handled first
		}
	}
}
