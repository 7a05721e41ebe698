# A search on a Kubernetes cluster: an Indexed Job, a pod for each of four shards,
# and a Job that merges what they found. Its image has the program replay; the claim
# "records" is a volume that all pods may write to.
#
#   kubectl apply -f kubernetes.yaml
#   kubectl get pods --watch --selector job-name=replay-search   # until all have ended
#   kubectl patch job replay-merge -p '{"spec":{"suspend":false}}'
#   kubectl logs job/replay-merge
#
# A pod ends with status 1 if an invariant is violated, and with 2 for an error. After
# any other failure, such as an eviction, it is started again and resumes from its record.
# Empty the volume before you search with another version.
apiVersion: batch/v1
kind: Job
metadata:
  name: replay-search
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      - action: Ignore # first, because an evicted pod may also exit with 1 or 2
        onPodConditions:
          - type: DisruptionTarget
      - action: FailIndex
        onExitCodes:
          operator: In
          values: [1, 2]
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: search
          image: replay
          env:
            - name: RECORDS
              value: /records
          command: ["sh", "-c"]
          args:
            - |
              exec replay search --space faulty --bugs --seeds 1M \
                --shard "$((JOB_COMPLETION_INDEX + 1))/4" \
                --records "$RECORDS/shard-$JOB_COMPLETION_INDEX.jsonl"
          volumeMounts:
            - name: records
              mountPath: /records
      volumes:
        - name: records
          persistentVolumeClaim:
            claimName: records
---
apiVersion: batch/v1
kind: Job
metadata:
  name: replay-merge
spec:
  suspend: true # until all shards are there
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: replay
          env:
            - name: RECORDS
              value: /records
          command: ["sh", "-c"]
          args:
            - |
              replay merge "$RECORDS"/shard-*.jsonl --out "$RECORDS/all.jsonl"
          volumeMounts:
            - name: records
              mountPath: /records
      volumes:
        - name: records
          persistentVolumeClaim:
            claimName: records
