# Copy to .github/workflows/sim.yml, name a deployment of sim.toml in DEPLOYMENT, and set the repository variable
# SIM_SOURCE to where pip finds sim, such as git+https://git.example.com/platform/sim@COMMIT.
name: Verify the manifests

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read
  actions: read # the upload needs it in a private repository
  security-events: write # for the findings beside the changed lines

env:
  DEPLOYMENT: production

jobs:
  verify:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # --against reads the target branch
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - name: Install sim
        env:
          SIM_SOURCE: ${{ vars.SIM_SOURCE }}
        run: pip install "$SIM_SOURCE" && sim doctor
      - name: Unload the AppArmor profile of the runner's MySQL, which would confine the image's too
        run: '[ ! -e /etc/apparmor.d/usr.sbin.mysqld ] || sudo apparmor_parser -R /etc/apparmor.d/usr.sbin.mysqld'
      - name: Verify
        run: >-
          sim verify "$DEPLOYMENT" --against "origin/$GITHUB_BASE_REF"
          --sarif sim.sarif --markdown "$GITHUB_STEP_SUMMARY"
      - uses: github/codeql-action/upload-sarif@v4
        if: ${{ !cancelled() && hashFiles('sim.sarif') != '' }}
        with:
          sarif_file: sim.sarif
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: sim-report
          path: reports/

  shard: # all drills on main, divided among machines
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2]
    env:
      SIM_SOURCE: ${{ vars.SIM_SOURCE }}
      I: ${{ matrix.shard }}
      N: ${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: pip install "$SIM_SOURCE" && sim doctor
      - run: '[ ! -e /etc/apparmor.d/usr.sbin.mysqld ] || sudo apparmor_parser -R /etc/apparmor.d/usr.sbin.mysqld'
      - run: sim verify "$DEPLOYMENT" --shard "$I/$N" --report "shards/$I"
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: sim-shard-${{ matrix.shard }}
          path: |
            shards/
            !shards/*/latest

  merge: # the verdict: it also fails for a shard that left no folder
    needs: shard
    if: ${{ !cancelled() && github.event_name == 'push' }}
    runs-on: ubuntu-latest
    env:
      SIM_SOURCE: ${{ vars.SIM_SOURCE }}
    steps:
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: pip install "$SIM_SOURCE"
      - uses: actions/download-artifact@v4
        with:
          pattern: sim-shard-*
          path: shards
          merge-multiple: true
      - run: sim judge shards/*/*/ --report reports
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: sim-report
          path: reports/
