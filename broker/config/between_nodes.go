package config

// The values of controller.listener.plaintext.
const (
	PlaintextRefuse = "refuse"
	PlaintextAccept = "accept"
	PlaintextUse    = "use"
)

// NodeListener is a listener to which nodes connect. A node that is only a broker knows only the name and the protocol of the controllers' one.
type NodeListener struct {
	Listener
	// Mechanism is the SASL mechanism with which this node logs in, and MechanismKey the property that names it.
	Mechanism, MechanismKey string
}

// NodeListeners returns the listener between brokers and that of the controllers. The first has no name on a node that is only a controller.
// On a single node, neither has one.
func (v Values) NodeListeners(ls Listeners) (brokers, controllers NodeListener) {
	if !v.ListsControllers() {
		return brokers, controllers
	}
	protocols, _ := v.protocolMap() // Listeners has checked it
	named := func(name string, mechanism BrokerKey[string]) NodeListener {
		return NodeListener{Listener{Name: name, Protocol: protocols[name]}, mechanism.Of(v), mechanism.Name()}
	}
	if v.HasRole("broker") {
		brokers = named(ls.InterBroker, SASLMechanismInterBrokerProtocol)
	}
	if names := append(listenerNames(ls.Controller), ControllerListenerNames.Of(v)...); len(names) > 0 {
		controllers = named(listenerName(names[0]), SASLMechanismControllerProtocol)
	}
	return brokers, controllers
}
