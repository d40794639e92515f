package web

import (
	"mime"
	"net/http"
	"strconv"
	"strings"
)

// acceptedType returns the type for an answer of the registry: of those that the request names, the first with the highest weight.
func acceptedType(r *http.Request) string {
	best, weight := registryType, 0.0
	for item := range strings.SplitSeq(strings.Join(r.Header["Accept"], ","), ",") {
		name, params, _ := mime.ParseMediaType(item)
		if name != registryType && name != "application/vnd.schemaregistry+json" && name != "application/json" {
			continue
		}
		q, err := strconv.ParseFloat(params["q"], 64)
		if err != nil {
			q = 1
		}
		if q > weight {
			best, weight = name, q
		}
	}
	return best
}
