# Copy into .gitlab-ci.yml, name a deployment of sim.toml in DEPLOYMENT, and set the CI/CD variable SIM_SOURCE to
# where pip finds sim, such as git+https://git.example.com/platform/sim@COMMIT.
verify-manifests:
  # A runner with the shell executor and Docker on the same machine. The service docker:dind is a remote engine,
  # which sim does not support.
  tags: [shell]
  timeout: 45m
  variables:
    DEPLOYMENT: production
    GIT_DEPTH: "0" # --against reads the commit that the merge request began at
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - python3 -m venv .venv
    - .venv/bin/pip install -q "$SIM_SOURCE"
    - .venv/bin/sim doctor
    - .venv/bin/sim verify "$DEPLOYMENT" --against "$CI_MERGE_REQUEST_DIFF_BASE_SHA" --junit sim.xml
  artifacts:
    when: always
    paths: [reports/]
    reports:
      junit: sim.xml
