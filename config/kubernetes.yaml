# A secured cluster of three nodes in Kubernetes, in the image `kahuna`. Each node needs a certificate of its own, in a secret that
# has the node's name. docs/operate/kubernetes.md says how to make these, how to grow and shrink, and how to replace a lost volume.
#
# Without KAHUNA_CERTS, KAHUNA_REDIS, the volume `certs` and `scheme: HTTPS` it is an open cluster: what reaches port 4870 may read
# and change everything then, and a NetworkPolicy of yours says what does.
apiVersion: v1
kind: Service
metadata: { name: kahuna }
spec:
  clusterIP: None                   # each node has a name of its own: kahuna-0.kahuna
  publishNotReadyAddresses: true    # nodes must find each other before they are ready
  selector: { app: kahuna }
  ports: [{ name: kahuna, port: 4870 }, { name: http, port: 4871 }]
---
apiVersion: v1
kind: Service
metadata: { name: kahuna-redis }    # one address for clients of Redis, which leads only to ready nodes
spec:
  selector: { app: kahuna }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: kahuna }
spec:
  serviceName: kahuna
  replicas: 3
  podManagementPolicy: Parallel     # the first node is not ready before the second is there
  selector: { matchLabels: { app: kahuna } }
  template:
    metadata: { labels: { app: kahuna } }
    spec:
      terminationGracePeriodSeconds: 10
      enableServiceLinks: false     # their variables, such as KAHUNA_REDIS_PORT, would look like options
      securityContext: { runAsUser: 4870, runAsGroup: 4870, fsGroup: 4870 }
      affinity:                     # two nodes on one machine would fail together, and stop the cluster
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { labelSelector: { matchLabels: { app: kahuna } }, topologyKey: kubernetes.io/hostname }
      containers:
        - name: kahuna
          image: kahuna
          imagePullPolicy: Never    # a public image of that name is somebody else's; with your registry's, write IfNotPresent
          env:
            - { name: KAHUNA_NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: KAHUNA_LISTEN, value: "0.0.0.0:4870" }
            - { name: KAHUNA_HTTP, value: "0.0.0.0:4871" }
            - { name: KAHUNA_REDIS, value: "0.0.0.0:6379" }
            # Names, because addresses change with each start; they are looked up each time.
            - name: KAHUNA_INITIAL_CLUSTER
              value: kahuna-0=kahuna-0.kahuna:4870,kahuna-1=kahuna-1.kahuna:4870,kahuna-2=kahuna-2.kahuna:4870
            - { name: KAHUNA_CERTS, value: "/certs/$(KAHUNA_NODE_ID)" }
          # It exists only while a pod replaces a lost volume. A change of `env` would restart the healthy pods too.
          envFrom: [{ configMapRef: { name: kahuna-rejoin, optional: true } }]
          # The node takes 80% of the limit as its memory budget (docs/operate/memory.md). A limit on the CPU would delay heartbeats.
          resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 1Gi } }
          # So updates go on only when this node has caught up, and kahuna-redis avoids a node that cannot serve.
          readinessProbe: { httpGet: { path: /ready, port: 4871, scheme: HTTPS }, periodSeconds: 1 }
          livenessProbe: { httpGet: { path: /health, port: 4871, scheme: HTTPS }, initialDelaySeconds: 60 }
          volumeMounts:
            - { name: data, mountPath: /var/lib/kahuna }
            - { name: certs, mountPath: /certs, readOnly: true }
      volumes:
        - name: certs
          projected:
            defaultMode: 0440         # root and the fsGroup; by default every user may read keys, and the node refuses them
            sources:                  # a folder for each node
              - secret:
                  name: kahuna-0
                  items:
                    - { key: ca.crt, path: kahuna-0/ca.crt }
                    - { key: tls.crt, path: kahuna-0/tls.crt }
                    - { key: tls.key, path: kahuna-0/tls.key }
              - secret:
                  name: kahuna-1
                  items:
                    - { key: ca.crt, path: kahuna-1/ca.crt }
                    - { key: tls.crt, path: kahuna-1/tls.crt }
                    - { key: tls.key, path: kahuna-1/tls.key }
              - secret:
                  name: kahuna-2
                  items:
                    - { key: ca.crt, path: kahuna-2/ca.crt }
                    - { key: tls.crt, path: kahuna-2/tls.crt }
                    - { key: tls.key, path: kahuna-2/tls.key }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 20Gi } } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget           # maintenance takes one node at a time
metadata: { name: kahuna }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: kahuna } } }
