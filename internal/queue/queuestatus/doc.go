// Package queuestatus interprets the status of a queue for `group describe`, the console, the metrics and the doctor.
// It owns the definition of a stuck record, the cause of a full window and the form in which tools show a queue.
// It does not depend on connections, clocks or the broker.
package queuestatus
