apiVersion: v2
name: ostraka
description: A distributed key-value database with the Redis and etcd protocols
type: application
version: 0.3.0
appVersion: "0.3.0"
kubeVersion: ">=1.25.0-0"
