apiVersion: v2
name: raftmq
description: One cluster (a cell) of RaftMQ, a replicated, durable message broker
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
