version: 1
migration: ""          # what the hook of an upgrade does to the table
greeting: hello        # in a ConfigMap
checksum: true         # whether the pods are replaced for it
busyMs: 0
hookNeedsSecret: false # one that the release creates only after the hook
repeatsVariable: false
hasAdminService: true
hasArchive: false      # a second PVC
