# The shop as it was first written. Every pod becomes Ready, and it has five defects: see "sim docs tutorial".
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
