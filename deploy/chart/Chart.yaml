apiVersion: v2
name: octopii
description: An Octopii cluster, which runs "octopii node" or an application with an embedded node
version: 0.1.0
