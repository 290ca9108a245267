# A nightly campaign of 1000 new seeds on 50 pods. Each pod leaves its shard on a shared volume.
# In the morning, faultline-report merges them into /results/nights/<date>/report.html. Its Job
# has the verdict: it fails unless the campaign has passed with every shard.
apiVersion: batch/v1
kind: CronJob
metadata: { name: faultline-campaign }
spec:
  schedule: "17 0 * * *"
  timeZone: Etc/UTC # both Jobs must run on the same date
  jobTemplate:
    spec:
      activeDeadlineSeconds: 19800 # it ends before the report begins
      completionMode: Indexed
      completions: 50
      parallelism: 50
      backoffLimitPerIndex: 3 # a pod that was killed starts again and goes on where it ended
      podFailurePolicy:
        rules:
          - action: Ignore # an evicted pod does not count
            onPodConditions: [{ type: DisruptionTarget, status: "True" }]
          # A violation or an error is final. Exit code 3 is not: a deleted pod ends with it.
          - action: FailIndex
            onExitCodes: { containerName: faultline, operator: In, values: [1, 2, 4] }
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: faultline
              image: registry.example.org/faultline:1 # the binary, a shell, workloads and known.txt
              imagePullPolicy: Always # or a node would test the build that it has cached
              command: [sh, -c]
              args: # `exec` lets SIGTERM reach Faultline; --jobs would ignore the CPU request
                - >-
                  night=$(date -u +%Y%m%d);
                  exec faultline campaign workloads --seeds ${night}000..${night}999 --jobs 2
                  --allow-known known.txt --shard auto
                  --resume /results/shards/$night/part-$JOB_COMPLETION_INDEX
              env: # the number of completions, which pods are not told
                - { name: FAULTLINE_SHARDS, value: "50" }
              securityContext: # for the namespaces of the nodes
                seccompProfile: { type: Unconfined }
                appArmorProfile: { type: Unconfined }
              resources:
                requests: { cpu: "2", memory: 1Gi }
              volumeMounts: [{ name: results, mountPath: /results }]
          volumes:
            - name: results
              persistentVolumeClaim: { claimName: faultline-results } # ReadWriteMany
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: faultline-report }
spec:
  schedule: "0 6 * * *"
  timeZone: Etc/UTC
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: faultline
              image: registry.example.org/faultline:1
              imagePullPolicy: Always
              command: [sh, -c]
              args:
                - >-
                  night=$(date -u +%Y%m%d);
                  exec faultline merge /results/shards/$night/part-* --allow-known known.txt
                  --out /results/nights/$night --earlier /results/nights
              volumeMounts: [{ name: results, mountPath: /results }]
          volumes:
            - name: results
              persistentVolumeClaim: { claimName: faultline-results }
