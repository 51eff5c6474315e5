// Usage: members FILE GRPC_ADDRESS CONTROL_ADDRESS
//
// Serves recorded responses over gRPC and TLS for all members in a file of tests/simulation/fleet.py. The server name
// selects the member. Revisions grow every second. The control address has these paths:
//
//	/set?member=NAME&state=hanging|failing|   changes how a member responds
//	/gaps                                     the longest time for which each member wasn't asked, since the last call
package main

import (
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path"
	"slices"
	"sync"
	"time"
)

const (
	frameHeader   = 5 // a flag and the length of a gRPC message
	unimplemented = "12"
	unavailable   = "14"
)

type member struct {
	Certificate, Key string
	Responses        map[string][]byte

	pair  tls.Certificate
	lock  sync.Mutex
	state string
	asked time.Time
	gap   time.Duration
}

var members = map[string]*member{}

func load(name string) {
	file, err := os.Open(name)
	check(err)
	defer file.Close()
	for decoder := json.NewDecoder(file); decoder.More(); {
		var cluster struct{ Members map[string]*member }
		check(decoder.Decode(&cluster))
		for host, one := range cluster.Members {
			one.pair, err = tls.X509KeyPair([]byte(one.Certificate), []byte(one.Key))
			check(err)
			one.asked, members[host] = time.Now(), one
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// visit takes note of a call, and returns the member's state.
func (one *member) visit() string {
	one.lock.Lock()
	defer one.lock.Unlock()
	one.gap, one.asked = max(one.gap, time.Since(one.asked)), time.Now()
	return one.state
}

func respond(writer http.ResponseWriter, request *http.Request) {
	one, call := members[request.TLS.ServerName], path.Base(request.URL.Path)
	body, _ := io.ReadAll(request.Body)
	if (call == "UserGet" || call == "RoleGet") && len(body) > frameHeader+2 {
		call += " " + string(body[frameHeader+2:]) // after the tag and the length of a short name
	}
	response, known := one.Responses[call]
	writer.Header().Set("Content-Type", "application/grpc")
	switch state := one.visit(); {
	case state == "hanging":
		<-request.Context().Done()
	case state == "failing":
		writer.Header().Set("Grpc-Status", unavailable)
	case !known:
		writer.Header().Set("Grpc-Status", unimplemented)
	default:
		// A repeated field 1 is merged into the response's header. Its field 3 is the revision.
		header := binary.AppendUvarint([]byte{3 << 3}, uint64(time.Now().Unix()))
		message := slices.Concat(response, []byte{1<<3 | 2, byte(len(header))}, header)
		writer.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...))
		writer.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	}
}

func set(writer http.ResponseWriter, request *http.Request) {
	one, known := members[request.FormValue("member")]
	if !known {
		http.NotFound(writer, request)
		return
	}
	one.lock.Lock()
	defer one.lock.Unlock()
	one.state = request.FormValue("state")
}

func gaps(writer http.ResponseWriter, _ *http.Request) {
	seconds := map[string]float64{}
	for host, one := range members {
		one.lock.Lock()
		seconds[host], one.gap = max(one.gap, time.Since(one.asked)).Seconds(), 0
		one.lock.Unlock()
	}
	json.NewEncoder(writer).Encode(seconds)
}

func certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if one, known := members[hello.ServerName]; known {
		return &one.pair, nil
	}
	return nil, errors.New("unknown server name")
}

func main() {
	load(os.Args[1])
	listener, err := net.Listen("tcp", os.Args[2])
	check(err)
	server := http.Server{
		Handler:   http.HandlerFunc(respond),
		TLSConfig: &tls.Config{GetCertificate: certificate, ClientAuth: tls.RequireAnyClientCert},
		ErrorLog:  log.New(io.Discard, "", 0),
	}
	go func() { check(server.ServeTLS(listener, "", "")) }()
	http.HandleFunc("/set", set)
	http.HandleFunc("/gaps", gaps)
	check(http.ListenAndServe(os.Args[3], nil))
}
