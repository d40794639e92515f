// Package console implements the web console. Each page acts as a Kafka client: it queries brokers through package
// admin, as the CLI does, and fetches and produces records, so it is subject to the same rules as any other client.
// Search, schemas and tracing are the exceptions. They access the broker directly, so the console checks the user's
// permissions itself (see visitor.go). The package owns the pages and does not depend on how brokers store topics,
// records or groups.
//
// A page consists of a function that loads its data, such as readTopics in topics.go, and a template in the pages
// directory. To add a page, write both and register them in routes. All pages except search and trace work without
// JavaScript. Live updates use htmx 4.0.1, vendored in the assets directory. Most pages poll with GET and patch the
// elements that changed; search and trace stream HTML fragments over a long-lived response (see stream.go).
//
// Every change goes through the Kafka protocol or the registry's REST API as the signed-in user, because that is where
// the broker authorizes and audits it.
//
// GET requests have no side effects. All data is escaped by html/template, and the content security policy blocks
// inline scripts (see guard.go). The caller must validate the Host header and choose which listeners serve the console.
package console
