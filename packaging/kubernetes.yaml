# Three raftcs nodes for Kubernetes 1.31 or later. Pod raftcs-N is member N.
# It needs the Secret `raftcs`. docs/operate/kubernetes.md explains that, scaling, volumes,
# upgrades and backups.
apiVersion: v1
kind: Service
metadata:
  name: raftcs
spec:
  clusterIP: None
  # A node is ready only when it has a leader, so the members need their names before that.
  publishNotReadyAddresses: true
  selector: {app: raftcs}
  ports:
    - {name: client, port: 7001}
    - {name: peer, port: 7101}
    - {name: http, port: 7201}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftcs
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: raftcs}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftcs
spec:
  serviceName: raftcs
  replicas: 3
  ordinals: {start: 1}
  # The default would wait forever for the first pod, which cannot elect a leader alone.
  podManagementPolicy: Parallel
  # Gives a restarted member time to catch up before a rolling update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels: {app: raftcs}
  template:
    metadata:
      labels: {app: raftcs}
    spec:
      automountServiceAccountToken: false
      # A stop takes a snapshot for up to 10 s, and waits up to 60 s for a hung plugin.
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: raftcs}
      containers:
        - name: raftcs
          # Build it from the Containerfile, and put its name here.
          image: registry.example/raftcs:replace-me
          env:
            # What a pod with an empty data directory does: bootstrap, join or restore.
            - {name: START, value: bootstrap}
            - {name: DATA, value: /data/node}
            - {name: PLUGINS, value: /opt/raftcs/lib/raftcs/plugins}
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: "raftcs.$(NAMESPACE).svc"}
            - name: RAFTCS_ENDPOINTS
              value: "raftcs-1.$(DOMAIN):7001,raftcs-2.$(DOMAIN):7001,raftcs-3.$(DOMAIN):7001"
            # For `kubectl exec POD -- raftcs`.
            - {name: RAFTCS_KEY, value: /keys/admin.key}
            - {name: RAFTCS_SERVER_KEY, value: /keys/servers.pub}
          command:
            - sh
            - -ec
            - |
              id=${POD##*-}
              for n in 1 2 3; do
                members="$members,$n=raftcs-$n.$DOMAIN:7101/raftcs-$n.$DOMAIN:7001"
              done
              case $START:$id in
                bootstrap:[123]) start=--cluster=${members#,} ;;
                restore:1) start=--restore=/data/backup ;;
                *) start=--join=$RAFTCS_ENDPOINTS ;;
              esac
              exec raftcs-server --id="$id" --data="$DATA" --plugins="$PLUGINS" "$start" \
                --client-listen='*:7001' --client-advertise="$POD.$DOMAIN:7001" \
                --peer-listen='*:7101' --peer-advertise="$POD.$DOMAIN:7101" \
                --set=security.key=/keys/node.key --set=security.allow=/keys/allow \
                --http-listen='*:7201' --log-level=info "$@"
            - raftcs-server
          # More flags for the server, such as --set=KEY=VALUE.
          args: []
          ports:
            - {name: client, containerPort: 7001}
            - {name: peer, containerPort: 7101}
            - {name: http, containerPort: 7201}
          # Stops a rolling update at the first pod whose plugins do not load.
          startupProbe:
            httpGet: {path: /startupz, port: http}
            # Time to catch up: Kubernetes 1.32 ignores minReadySeconds with Parallel.
            initialDelaySeconds: 30
            periodSeconds: 2
            timeoutSeconds: 2
            # Such a pod still votes and replicates, and a restart would not help it.
            failureThreshold: 1000000000
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: "1", memory: 1Gi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: keys, mountPath: /keys, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # The server refuses a secret key that others may read, as with the default mode.
        - {name: keys, secret: {secretName: raftcs, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
