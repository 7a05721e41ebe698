# Your service's tests on a Kubernetes cluster: an Indexed Job with a pod for each of four
# shards, and a Job that judges them from the records of all. The image "tests" has Go and
# your module; the claim "records" is an empty volume that all pods may write to.
#
#   kubectl apply -f sharded-tests-kubernetes.yaml
#   kubectl get pods --watch --selector job-name=tests   # until all have ended
#   kubectl patch job tests-merge -p '{"spec":{"suspend":false}}'
#   kubectl logs job/tests-merge
#
# A pod ends with status 1 if one of its own runs fails. After an eviction it is started again.
apiVersion: batch/v1
kind: Job
metadata:
  name: tests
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
        - name: test
          image: tests
          env:
            - name: RECORDS
              value: /records
          command: ["sh", "-c"]
          args:
            - |
              DRIFTLOCK_SHARD="$((JOB_COMPLETION_INDEX + 1))/4" DRIFTLOCK_RECORDS="$RECORDS" \
                go tool replay test -count=1 -timeout 1h ./...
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
  name: tests-merge
spec:
  suspend: true # until all shards are there
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: tests
          env:
            - name: RECORDS
              value: /records
          command: ["sh", "-c"]
          args:
            - |
              go tool replay merge "$RECORDS"/*.jsonl --out "$RECORDS/failures"
          volumeMounts:
            - name: records
              mountPath: /records
      volumes:
        - name: records
          persistentVolumeClaim:
            claimName: records
