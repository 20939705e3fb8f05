#!/usr/bin/env bash
# start_slurm.sh FOLDER: runs a Slurm of two nodes, in namespaces that have only a loopback interface and end with this process.
# It prints "ready", and serves until its standard input closes. Needs root.
set -euo pipefail
[ $$ = 1 ] || exec unshare --net --uts --pid --mount-proc --kill-child "$0" "$@"
cd "$1"
hostname localhost
ip link set lo up
ip address add 127.0.0.2/8 dev lo # getaddrinfo's AI_ADDRCONFIG ignores 127.0.0.1
echo "127.0.0.1 localhost n01 n02" >hosts
mount --bind hosts /etc/hosts
mkdir n01 n02
mungekey --create --keyfile key
munged --force --key-file "$PWD/key" --socket "$PWD/munge" --pid-file "$PWD/munge.pid" --log-file "$PWD/munge.log" \
  --seed-file "$PWD/seed"
export SLURM_CONF=$PWD/slurm.conf
cat >"$SLURM_CONF" <<CONF
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
# A requeued job waits for its credential to expire.
AuthInfo=socket=$PWD/munge,cred_expire=10
SchedulerParameters=sched_interval=1,batch_sched_delay=0
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
MailProg=/bin/true
SlurmdParameters=config_overrides
StateSaveLocation=$PWD
SlurmctldPidFile=$PWD/slurmctld.pid
SlurmctldLogFile=$PWD/slurmctld.log
SlurmdSpoolDir=$PWD/%n
SlurmdPidFile=$PWD/%n.pid
SlurmdLogFile=$PWD/%n.log
NodeName=n01 NodeHostname=localhost NodeAddr=127.0.0.1 Port=17001 CPUs=2
NodeName=n02 NodeHostname=localhost NodeAddr=127.0.0.1 Port=17002 CPUs=2
PartitionName=normal Nodes=ALL Default=YES PriorityTier=1
PartitionName=urgent Nodes=ALL PriorityTier=2
CONF
slurmctld
slurmd -N n01
slurmd -N n02
echo ready
cat
