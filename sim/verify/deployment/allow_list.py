"""The kinds, fields, labels and annotations that ``--deploy`` applies: those known to stay within their namespaces.

It lists what is allowed, not what is dangerous: a cluster's controllers act on any kind, field, label and annotation,
and Kubernetes adds fields with each release. A docstring says why a well-known field is missing.
"""

from __future__ import annotations

from collections.abc import Mapping

from sim.cluster.shared import consent
from sim.servers.rabbitmq.cluster_operator import LEGACY_PROBE
from sim.verify.deployment.pruning import SELECTED, VALUE, Fields, fields, one_of, only_with

DOWNWARD_PREFIX = "downward.sim.local/"
"""Of the annotations in which sim keeps dropped values that a pod reads through the downward API."""

_ANY_KEYS = fields("*")
_NAME = fields("name")

# Metadata. Other labels and annotations ask for a sidecar, a network, a DNS record, a copy or a dashboard.

_DESCRIPTIVE_LABELS = fields(
    "app name component tier role version release chart heritage helm.sh/chart app.kubernetes.io/name"
    " app.kubernetes.io/component app.kubernetes.io/part-of app.kubernetes.io/version app.kubernetes.io/managed-by"
    f" {consent.LABEL}"
)
"""Not ``app.kubernetes.io/instance``: Argo CD would count the object as part of that Application."""
_SELECTABLE_LABELS = {**_DESCRIPTIVE_LABELS, SELECTED: VALUE}
POD_METADATA: Mapping[str, Fields] = {
    "labels": _SELECTABLE_LABELS,
    "annotations": fields(
        f"checksum/* kubectl.kubernetes.io/default-container kubectl.kubernetes.io/restartedAt {DOWNWARD_PREFIX}*"
    ),
}
_LABELS_ONLY = fields(labels=_DESCRIPTIVE_LABELS, annotations={})


def _object(annotations: str = "", /, **body: Fields) -> Fields:
    """An object with these annotations and top-level fields."""
    metadata = fields("name namespace", labels=_DESCRIPTIVE_LABELS, annotations=fields(annotations))
    return {**fields("apiVersion kind", metadata=metadata), **body}


_REQUIREMENTS = fields("key operator values")
_SELECTOR = fields(matchLabels=_ANY_KEYS, matchExpressions=_REQUIREMENTS)

# Containers

_QUANTITIES = fields("cpu memory storage ephemeral-storage hugepages-* nvidia.com/gpu amd.com/gpu")
"""Another extended resource may be a network device."""
_RESOURCES = fields(requests=_QUANTITIES, limits=_QUANTITIES)
_HANDLER = fields(
    exec=fields("command"),
    httpGet=fields("path port scheme", httpHeaders=fields("name value")),
    tcpSocket=fields("port"),
    grpc=fields("port service"),
    sleep=fields("seconds"),
)
"""No ``host``: the kubelet connects from the node, where no NetworkPolicy applies."""
_PROBE = {
    **_HANDLER,
    **fields("initialDelaySeconds timeoutSeconds periodSeconds successThreshold failureThreshold"),
    **fields("terminationGracePeriodSeconds"),
}
_DOWNWARD_SOURCES = fields(
    fieldRef=fields("apiVersion fieldPath"), resourceFieldRef=fields("containerName resource divisor")
)
_KEY_REFERENCE = fields("name key optional")
_VARIABLE_SOURCES = {
    **_DOWNWARD_SOURCES,
    **fields(configMapKeyRef=_KEY_REFERENCE, secretKeyRef=_KEY_REFERENCE),
    **fields(fileKeyRef=fields("volumeName path key optional")),
}
_PROFILE = only_with("type", "RuntimeDefault Localhost", fields("type localhostProfile"))
_SHARED_SECURITY = fields(
    "runAsUser runAsGroup runAsNonRoot",
    seccompProfile=_PROFILE,
    appArmorProfile=_PROFILE,
    seLinuxOptions=fields("level", type=one_of("container_t", "container_init_t", "container_kvm_t")),
)
_BASELINE_CAPABILITIES = one_of(
    *("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE"),
    *("SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"),
)
_OFF = one_of(False)  # noqa: FBT003 - a value, not a flag
_CONTAINER_SECURITY = fields(
    "readOnlyRootFilesystem allowPrivilegeEscalation",
    **_SHARED_SECURITY,
    privileged=_OFF,
    procMount=one_of("Default"),
    capabilities=fields("drop", add=_BASELINE_CAPABILITIES),
)
_CONTAINER = fields(
    "name image imagePullPolicy command args workingDir restartPolicy stdin stdinOnce tty"
    " terminationMessagePath terminationMessagePolicy",
    ports=fields("name containerPort protocol"),
    env=fields("name value", valueFrom=_VARIABLE_SOURCES),
    envFrom=fields("prefix", configMapRef=fields("name optional"), secretRef=fields("name optional")),
    resources=_RESOURCES,
    resizePolicy=fields("resourceName restartPolicy"),
    restartPolicyRules=fields("action", exitCodes=fields("operator values")),
    volumeMounts=fields(
        "name mountPath subPath subPathExpr readOnly recursiveReadOnly",
        mountPropagation=one_of("None", "HostToContainer"),
    ),
    volumeDevices=fields("name devicePath"),
    startupProbe=_PROBE,
    readinessProbe=_PROBE,
    livenessProbe=_PROBE,
    lifecycle=fields("stopSignal", postStart=_HANDLER, preStop=_HANDLER),
    securityContext=_CONTAINER_SECURITY,
)

# Volumes

_CLAIM_SPEC = fields("accessModes storageClassName volumeMode", resources=_RESOURCES)
"""Nothing that names or selects an existing volume or snapshot."""
_CLAIM_TEMPLATE = fields("apiVersion kind", metadata=fields("name", **_LABELS_ONLY), spec=_CLAIM_SPEC)
_KEYS_TO_PATHS = fields("key path mode")
_DOWNWARD_FILES = fields("path mode", **_DOWNWARD_SOURCES)
_PROJECTIONS = fields(
    configMap=fields("name optional", items=_KEYS_TO_PATHS),
    secret=fields("name optional", items=_KEYS_TO_PATHS),
    downwardAPI=fields(items=_DOWNWARD_FILES),
    serviceAccountToken=fields("audience expirationSeconds path"),
    clusterTrustBundle=fields("name signerName optional path", labelSelector=_SELECTOR),
)
"""No ``podCertificate``: a signer of the cluster would issue it."""
VOLUME_SOURCES = fields(
    emptyDir=fields("medium sizeLimit"),
    configMap=fields("name optional defaultMode", items=_KEYS_TO_PATHS),
    secret=fields("secretName optional defaultMode", items=_KEYS_TO_PATHS),
    downwardAPI=fields("defaultMode", items=_DOWNWARD_FILES),
    projected=fields("defaultMode", sources=_PROJECTIONS),
    image=fields("reference pullPolicy"),
    persistentVolumeClaim=fields("claimName readOnly"),
    ephemeral=fields(volumeClaimTemplate=_CLAIM_TEMPLATE),
)

# Pods

_NODE_TERM = fields(matchExpressions=_REQUIREMENTS, matchFields=_REQUIREMENTS)
_POD_TERM = fields(
    "topologyKey namespaces matchLabelKeys mismatchLabelKeys", labelSelector=_SELECTOR, namespaceSelector=_SELECTOR
)
"""Its namespaces are narrowed to the run's afterwards."""
_POD_AFFINITY = fields(
    requiredDuringSchedulingIgnoredDuringExecution=_POD_TERM,
    preferredDuringSchedulingIgnoredDuringExecution=fields("weight", podAffinityTerm=_POD_TERM),
)
_AFFINITY = fields(
    nodeAffinity=fields(
        requiredDuringSchedulingIgnoredDuringExecution=fields(nodeSelectorTerms=_NODE_TERM),
        preferredDuringSchedulingIgnoredDuringExecution=fields("weight", preference=_NODE_TERM),
    ),
    podAffinity=_POD_AFFINITY,
    podAntiAffinity=_POD_AFFINITY,
)
_TOLERATIONS = only_with(
    "key",
    "node.kubernetes.io/not-ready node.kubernetes.io/unreachable",
    fields("key operator value effect tolerationSeconds"),
)
"""Any other taint may reserve a node for somebody else."""
_BASELINE_SYSCTLS = only_with(
    "name",
    "kernel.shm_rmid_forced net.ipv4.ip_local_port_range net.ipv4.ip_local_reserved_ports net.ipv4.ping_group_range"
    " net.ipv4.ip_unprivileged_port_start net.ipv4.tcp_syncookies net.ipv4.tcp_fin_timeout net.ipv4.tcp_keepalive_time"
    " net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_rmem net.ipv4.tcp_wmem",
    fields("name value"),
)
_POD_SPEC = fields(
    "restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds serviceAccountName serviceAccount"
    " automountServiceAccountToken enableServiceLinks shareProcessNamespace hostUsers"
    " hostname hostnameOverride subdomain setHostnameAsFQDN",
    containers=_CONTAINER,
    initContainers=_CONTAINER,
    volumes=fields("name", **VOLUME_SOURCES),
    resources=_RESOURCES,
    imagePullSecrets=_NAME,
    os=_NAME,
    securityContext=fields(
        "fsGroup fsGroupChangePolicy supplementalGroups supplementalGroupsPolicy seLinuxChangePolicy",
        **_SHARED_SECURITY,
        sysctls=_BASELINE_SYSCTLS,
    ),
    hostNetwork=_OFF,
    hostPID=_OFF,
    hostIPC=_OFF,
    hostAliases=fields("ip hostnames"),
    dnsPolicy=one_of("ClusterFirst", "ClusterFirstWithHostNet", "Default"),
    dnsConfig=fields("searches", options=fields("name value")),
    readinessGates=fields("conditionType"),
    schedulerName=one_of("default-scheduler"),
    nodeSelector=_ANY_KEYS,
    affinity=_AFFINITY,
    tolerations=_TOLERATIONS,
    topologySpreadConstraints=fields(
        "maxSkew minDomains topologyKey whenUnsatisfiable nodeAffinityPolicy nodeTaintsPolicy matchLabelKeys",
        labelSelector=_SELECTOR,
    ),
)
"""No priority, which could preempt your pods; no ``nodeName``, RuntimeClass or ``resourceClaims``, which take a node
or its devices; and no ``nameservers``, since port 53 is open to any address."""
_POD_TEMPLATE = fields(metadata=fields("name", **POD_METADATA), spec=_POD_SPEC)

# Workloads

_CONTROLLER_SPEC = fields("minReadySeconds revisionHistoryLimit", selector=_SELECTOR, template=_POD_TEMPLATE)
_STRATEGY = fields("type", rollingUpdate=fields("maxUnavailable maxSurge partition"))
_STATEFUL_SET_SPEC = fields(
    "replicas serviceName podManagementPolicy",
    **_CONTROLLER_SPEC,
    updateStrategy=_STRATEGY,
    ordinals=fields("start"),
    volumeClaimTemplates=_CLAIM_TEMPLATE,
    persistentVolumeClaimRetentionPolicy=fields("whenDeleted whenScaled"),
)
_JOB_SPEC = fields(
    "parallelism completions completionMode activeDeadlineSeconds backoffLimit backoffLimitPerIndex maxFailedIndexes"
    " manualSelector ttlSecondsAfterFinished suspend podReplacementPolicy",
    selector=_SELECTOR,
    template=_POD_TEMPLATE,
    podFailurePolicy=fields(
        rules=fields(
            "action", onExitCodes=fields("containerName operator values"), onPodConditions=fields("type status")
        )
    ),
    successPolicy=fields(rules=fields("succeededIndexes succeededCount")),
)
"""No ``managedBy``: that controller may run the Job in another cluster."""

# The network

_SERVICE_TYPE = one_of("ClusterIP", "ExternalName")
"""Without its type, any other is a ClusterIP Service. An ExternalName is only a DNS alias, and opens no connection."""
_SERVICE_SPEC = fields(
    "externalName sessionAffinity publishNotReadyAddresses ipFamilies ipFamilyPolicy internalTrafficPolicy"
    " trafficDistribution",
    type=_SERVICE_TYPE,
    clusterIP=one_of("None"),
    selector=_ANY_KEYS,
    ports=fields("name protocol appProtocol port targetPort"),
    sessionAffinityConfig=fields(clientIP=fields("timeoutSeconds")),
)
_PEERS = fields(podSelector=_SELECTOR, namespaceSelector=_SELECTOR, ipBlock=fields("cidr except"))
_POLICY_PORTS = fields("protocol port endPort")
_NETWORK_POLICY_SPEC = fields(
    "policyTypes",
    podSelector=_SELECTOR,
    ingress={"from": _PEERS, "ports": _POLICY_PORTS},
    egress={"to": _PEERS, "ports": _POLICY_PORTS},
)
"""Its egress is narrowed to the run's namespaces afterwards."""

# The rest

_SECRET_TYPE = one_of(
    *("Opaque", "kubernetes.io/tls", "kubernetes.io/basic-auth", "kubernetes.io/ssh-auth"),
    *("kubernetes.io/dockerconfigjson", "kubernetes.io/dockercfg", "kubernetes.io/service-account-token"),
)
_LIMITS = fields(
    "type",
    min=_QUANTITIES,
    max=_QUANTITIES,
    default=_QUANTITIES,
    defaultRequest=_QUANTITIES,
    maxLimitRequestRatio=_QUANTITIES,
)
_QUOTA_SPEC = fields(
    "scopes", hard=_ANY_KEYS, scopeSelector=fields(matchExpressions=fields("scopeName operator values"))
)
_RABBITMQ_CLUSTER_SPEC = fields(
    "replicas image skipPostDeploySteps autoEnableAllFeatureFlags terminationGracePeriodSeconds delayStartSeconds",
    imagePullSecrets=_NAME,
    resources=_RESOURCES,
    affinity=_AFFINITY,
    tolerations=_TOLERATIONS,
    rabbitmq=fields("additionalPlugins additionalConfig advancedConfig envConfig erlangInetConfig"),
    tls=fields("secretName caSecretName disableNonTLSListeners"),
    secretBackend=fields(externalSecret=_NAME),
    persistence=fields("storage storageClassName", emptyDir=VOLUME_SOURCES["emptyDir"]),
    service=fields("ipFamilyPolicy", **_LABELS_ONLY, type=_SERVICE_TYPE),
    override=fields(
        service=fields(metadata=_LABELS_ONLY, spec=_SERVICE_SPEC),
        statefulSet=fields(metadata=_LABELS_ONLY, spec=_STATEFUL_SET_SPEC),
    ),
)
"""No ``secretBackend.vault``: the cluster's injector would fetch the real credentials."""

_RBAC = "rbac.authorization.k8s.io"
KINDS: Mapping[tuple[str, str], Fields] = {
    ("", "Pod"): _object(metadata=fields("name namespace", **POD_METADATA), spec=_POD_SPEC),
    ("apps", "Deployment"): _object(
        spec=fields("replicas paused progressDeadlineSeconds", **_CONTROLLER_SPEC, strategy=_STRATEGY)
    ),
    ("apps", "StatefulSet"): _object(spec=_STATEFUL_SET_SPEC),
    ("apps", "DaemonSet"): _object(spec=fields(**_CONTROLLER_SPEC, updateStrategy=_STRATEGY)),
    ("batch", "Job"): _object("helm.sh/hook", spec=_JOB_SPEC),
    ("", "Service"): _object(spec=_SERVICE_SPEC),
    ("networking.k8s.io", "NetworkPolicy"): _object(spec=_NETWORK_POLICY_SPEC),
    ("", "PersistentVolumeClaim"): _object(spec=_CLAIM_SPEC),
    ("", "ConfigMap"): _object(immutable=VALUE, data=_ANY_KEYS, binaryData=_ANY_KEYS),
    ("", "Secret"): {
        **_object("kubernetes.io/service-account.name", immutable=VALUE, data=_ANY_KEYS, stringData=_ANY_KEYS),
        "type": _SECRET_TYPE,
    },
    ("", "ServiceAccount"): _object(automountServiceAccountToken=VALUE, secrets=_NAME, imagePullSecrets=_NAME),
    (_RBAC, "Role"): _object(rules=fields("apiGroups resources resourceNames verbs")),
    (_RBAC, "RoleBinding"): _object(
        roleRef=fields("apiGroup kind name"), subjects=fields("apiGroup kind name namespace")
    ),
    ("", "LimitRange"): _object(spec=fields(limits=_LIMITS)),
    ("", "ResourceQuota"): _object(spec=_QUOTA_SPEC),
    ("policy", "PodDisruptionBudget"): _object(
        spec=fields("minAvailable maxUnavailable unhealthyPodEvictionPolicy", selector=_SELECTOR)
    ),
    ("rabbitmq.com", "RabbitmqCluster"): _object(
        f"{LEGACY_PROBE} rabbitmq.com/disable-default-topology-spread-constraints", spec=_RABBITMQ_CLUSTER_SPEC
    ),
}
"""By API group and kind."""

_NAMESPACE_LABELS = {**_SELECTABLE_LABELS, **fields("kubernetes.io/metadata.name pod-security.kubernetes.io/*")}
NAMESPACE = _object(metadata=fields("name namespace", labels=_NAMESPACE_LABELS, annotations={}))
"""sim creates the namespaces itself, with these of the manifests' labels."""
