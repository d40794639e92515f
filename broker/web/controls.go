package web

import (
	"context"
	"net/http"
	"strings"

	"blumfeld/security/acl"
)

// controlOf returns the handler in Options.Controls for a request, or nil.
func (o *Options) controlOf(r *http.Request) http.Handler {
	if connectionOf(r.Context()).OnlyRegistry {
		return nil
	}
	first, _, _ := strings.Cut(strings.TrimLeft(r.URL.Path, "/"), "/")
	return o.Controls[first]
}

// serveControl admits whoever could alter the cluster through Kafka's protocol on this listener. No web page needs these routes. One that uses
// DNS rebinding does not always show that it is a page, so the host counts for programs too, unless TLS or SASL proves more.
func (a *access) serveControl(h http.Handler, rights Rights, w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	refusals, c := registryErrors{w}, connectionOf(r.Context())
	if site := r.Header.Get("Sec-Fetch-Site"); r.Header.Get("Origin") != "" || site != "" && site != "none" {
		refusals.refuse(http.StatusForbidden, "Broker control endpoints do not accept requests from web pages.")
		return
	}
	if !c.Encrypted && c.Session == nil && !a.knows(r.Host) {
		refusals.refuse(http.StatusForbidden, foreignHost)
		return
	}
	who, ok := a.identifyClient(refusals, r)
	if !ok {
		return
	}
	ctx := context.WithValue(r.Context(), principalKey{}, who.Principal)
	if rights != nil && !rights.Grants(ctx, acl.Alter, acl.Cluster()) {
		refusals.refuse(http.StatusForbidden, who.Principal+" needs the Alter permission on the cluster.")
		return
	}
	if c.Admitted != nil {
		c.Admitted()
	}
	auditControl(h).ServeHTTP(w, r.WithContext(ctx))
}
