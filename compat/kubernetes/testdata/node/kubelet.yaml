apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
clusterDomain: cluster.local
clusterDNS: [10.244.0.1]
resolvConf: ""
syncFrequency: 5s # how soon a pod sees a changed Secret or ConfigMap
volumePluginDir: /var/lib/flexvolume

# Only this cluster can reach the kubelet.
authentication:
  anonymous: { enabled: true }
  webhook: { enabled: false }
authorization: { mode: AlwaysAllow }

# Do not manage the host, and do not react to its free memory or disk space.
protectKernelDefaults: true
cgroupsPerQOS: false
enforceNodeAllocatable: []
makeIPTablesUtilChains: false
oomScoreAdj: 0
maxOpenFiles: 4096
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 0% }
