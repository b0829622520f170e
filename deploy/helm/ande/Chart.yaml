apiVersion: v2
name: ande
description: Validators, remote signers, followers and HAProxy for an ANDE network
type: application
version: 0.4.0
appVersion: 0.4.0
# ReadWriteOncePod volumes and the preStop sleep action
kubeVersion: ">=1.30.0-0"
