# Pre-training as an indexed Job, with one rank and one GPU per pod.
# This file is checked against the Kubernetes schema, but has not run on a cluster.
apiVersion: v1
kind: Service
metadata:
  name: rhea
spec:
  clusterIP: None # gives rank 0 the name rhea-0.rhea
  publishNotReadyAddresses: true
  selector:
    batch.kubernetes.io/job-name: rhea
---
apiVersion: batch/v1
kind: Job
metadata:
  name: rhea
spec:
  completionMode: Indexed
  completions: 8 # equal to parallelism and WORLD_SIZE
  parallelism: 8
  backoffLimit: 80 # a failure ends all pods, and each counts
  podFailurePolicy:
    rules:
      - action: Ignore # evicted
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
      - action: Ignore # saved after a signal to any rank
        onExitCodes: {operator: In, values: [75]}
      - action: FailJob # invalid config
        onExitCodes: {operator: In, values: [2]}
  template:
    spec:
      subdomain: rhea
      restartPolicy: Never
      terminationGracePeriodSeconds: 300 # for a step and a checkpoint
      containers:
        - name: rhea
          image: registry.example.com/rhea # built from Rhea's Dockerfile
          args:
            - pretrain
            - --config=llama3/8B
            - dataset.path=/data/tokens
            - job.dump_folder=/data/run
            - job.fail_if_unfinished=true
            - comm.init_timeout_seconds=1800 # pods are scheduled one by one
          env:
            - name: RANK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['batch.kubernetes.io/job-completion-index']
            - {name: WORLD_SIZE, value: "8"}
            - {name: MASTER_ADDR, value: rhea-0.rhea}
            - {name: MASTER_PORT, value: "29500"}
          resources:
            limits: {nvidia.com/gpu: "1"}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: shm, mountPath: /dev/shm}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: rhea-data} # ReadWriteMany
        - name: shm
          emptyDir: {medium: Memory}
