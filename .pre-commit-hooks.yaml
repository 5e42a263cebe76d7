# For https://pre-commit.com; see "sim docs ci". Reports go below .git, so that the hook leaves the work tree clean.
- id: sim-verify
  name: sim verify (static steps)
  description: Audits Kubernetes manifests and compares them with the topology. Starts no container.
  language: python
  entry: sh -c 'exec sim verify --steps 1,2 --no-server --report "$(git rev-parse --git-path sim-reports)" "$@"' sh
  args: [.]
  # Rules look across objects, so every run reads whole kustomizations and charts, not only the changed files.
  pass_filenames: false
  files: \.(ya?ml|json|tpl|toml|env|properties|conf|cnf)$|(^|/)Kustomization$
