apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: { kubeconfig: /run/node/kubeconfig }
mode: nftables
nftables: { masqueradeAll: true } # Services then work without the br_netfilter module

# Zero keeps the host's settings.
oomScoreAdj: 0
conntrack: { maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s }
