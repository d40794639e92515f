// Package helm tests what the chart in deploy/helm/blumfeld renders. The tests require helm and the `helm` build tag;
// use the `run` script. compat/kubernetes runs the chart on a real cluster.
//
// The package owns a stand-in for the API server that serves the chart's lookups, and does not depend on the broker's
// packages.
package helm
